#pragma once

#include <atomic>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/backend/compressor.h"
#include "store/backend/dictionaries.h"
#include "store/backend/dictionary_plan.h"
#include "store/backend/records.h"

namespace kvorum::backend {

/// The compression state of one database file: the format version and the dictionaries. Both are written in
/// the transaction of the first record that needs them. `keys` is always the table of Bucket::kKey.
/// Thread-safe, but one thread at a time writes; a file whose write was aborted is not written again.
class FileCompression {
 public:
  /// Errors: DataLoss.
  absl::Status Load(const Table& keys);
  /// Whether records are compressed from now on. For the thread that writes.
  void Turn(bool is_on) { is_on_ = is_on; }
  /// See RecordCompression::uses_dictionaries. For the thread that writes.
  void SetUsesDictionaries(bool uses) { compressor_.SetUsesDictionaries(uses); }
  /// For a new file, before its first record.
  void Follow(DictionaryPlan plan);
  const KeptFrames& kept_frames() const { return plan_.kept; }
  /// Writes the epoch and the parities that the file lacks. Call this before each commit.
  absl::Status BeforeCommit(const Table& keys);
  /// Whether any record may be compressed.
  bool is_used() const { return is_used_.load(std::memory_order_acquire); }
  const Dictionaries& dictionaries() const { return dictionaries_; }
  /// See CompressedWalMark.
  bool marks_wal() const { return marks_wal_.load(std::memory_order_acquire); }
  absl::Status MarkWal(const Table& keys, bool is_marked);

  /// Returns the bytes to store, as Compressor::Compress does. Valid until the next call.
  absl::StatusOr<std::string_view> Compress(const Table& keys, std::string_view key, std::string_view record,
                                            const compression::CompressedValue* offered);
  /// The same for a record of another file, which stays compressed in any case.
  absl::StatusOr<std::string_view> Adopt(const Table& keys, std::string_view key,
                                         const CompressedRecord& record,
                                         const compression::SharedDictionary& dictionary);
  /// As Dictionaries::Decompress. REQUIRES: the checksum of `stored` is valid
  absl::StatusOr<std::string_view> Decompress(const Table& keys, std::string_view key,
                                              std::string_view stored, std::string& buffer) const;
  /// Reads use the dictionaries in memory, so only this check finds corruption on disk. Errors: DataLoss.
  absl::Status CheckDictionaries(const Table& keys) const;

 private:
  /// Writes the format version, and the dictionaries that the file lacks.
  absl::Status WriteFormat(const Table& keys);
  /// Writes the format version and dictionaries that `stored` needs, and returns `stored`.
  absl::StatusOr<std::string_view> Prepare(const Table& keys, std::string_view stored);

  Dictionaries dictionaries_;
  std::atomic<bool> is_used_{false};
  std::atomic<bool> marks_wal_{false};
  // Owned by the writing thread.
  Compressor compressor_{&dictionaries_};
  size_t written_dictionaries_ = 0;
  size_t written_parities_ = 0;
  DictionaryPlan plan_;  // the part that is not written yet
  bool is_on_ = false;
  std::string plain_;
};

}  // namespace kvorum::backend
