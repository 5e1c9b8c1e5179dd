#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backend/compressor.h"
#include "backend/dictionaries.h"
#include "backend/records.h"

namespace kvorum::backend {

/// What one database file knows of compression: its format's version, and its dictionaries. Both are written
/// in the transaction of the first record that needs them. `keys` is always the table of Bucket::kKey.
/// Thread-safe, but one thread at a time writes; a file whose write was aborted is not written again.
class FileCompression {
 public:
  /// Errors: DataLoss.
  absl::Status Load(const Table& keys);
  /// Records are compressed from now on.
  void TurnOn() { compressor_.emplace(&dictionaries_); }
  /// Whether any record may be compressed.
  bool is_used() const { return is_used_.load(std::memory_order_acquire); }

  /// What is to be stored for `record`. Valid until the next call.
  absl::StatusOr<std::string_view> Compress(const Table& keys, std::string_view record);
  /// As Dictionaries::Decompress. REQUIRES: the checksum of `stored` fits
  absl::StatusOr<std::string_view> Decompress(const Table& keys, std::string_view key,
                                              std::string_view stored, std::string& buffer) const;
  /// Reads use the copies in memory, so only this finds damage in the file's. Errors: DataLoss.
  absl::Status CheckDictionaries(const Table& keys) const;

 private:
  Dictionaries dictionaries_;
  std::optional<Compressor> compressor_;
  std::atomic<bool> is_used_{false};
};

}  // namespace kvorum::backend
