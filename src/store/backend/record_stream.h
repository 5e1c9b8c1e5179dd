#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/bytes.h"
#include "store/backend/backend.h"
#include "store/backend/compressed_record.h"
#include "store/backend/dictionaries.h"

namespace kvorum::backend {

// The records of a database on their way to another member, in key order (docs/internals/formats.md, "Records
// between members").

/// Encodes a view as a stream, in a single pass.
class RecordEncoder {
 public:
  /// With `keeps_frames`, compressed records stay so, and the stream contains the dictionaries that they use.
  explicit RecordEncoder(std::unique_ptr<ReadView> view, bool keeps_frames = false)
      : view_(std::move(view)), keeps_frames_(keeps_frames) {}

  /// Returns the next block, which may exceed `usual_bytes` by one record; empty at the end. Errors:
  /// DataLoss.
  absl::StatusOr<Bytes> Next(size_t usual_bytes);

 private:
  /// Adds the dictionary of `stored` to `dictionaries_`, unless already sent.
  void NoteDictionary(std::string_view stored);
  Bytes Seal(std::string& block);

  const std::unique_ptr<ReadView> view_;
  const bool keeps_frames_;
  std::bitset<UINT8_MAX + 1> is_sent_;  ///< by the number of a dictionary
  std::string dictionaries_;            ///< blocks that go before the current one
  size_t bucket_ = 0;                   ///< kBucketCount: the end marker is next; above: finished
  std::string next_key_;
  uint64_t records_ = 0;
};

class RecordDecoder {
 public:
  using Take = absl::FunctionRef<absl::Status(Bucket bucket, std::string_view key, std::string_view value)>;

  /// Calls `take` for each complete record. Errors, which are final: DataLoss; any error of `take`.
  absl::Status Append(std::string_view data, Take take);
  /// Whether the end marker has arrived.
  bool ended() const { return ended_; }
  /// The dictionary of a compressed record that `take` was given. Errors: DataLoss.
  absl::StatusOr<compression::SharedDictionary> DictionaryOf(const CompressedRecord& record) const;

 private:
  absl::Status DecodeBlock(std::string_view content, Take take);

  std::string waiting_;  ///< the start of an incomplete block
  std::array<compression::SharedDictionary, Dictionaries::kMaxCount + 1> dictionaries_;  ///< by number
  bool ended_ = false;
  size_t bucket_ = 0;
  std::string last_key_;
  uint64_t records_ = 0;
};

}  // namespace kvorum::backend
