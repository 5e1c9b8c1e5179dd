#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/compression/training.h"
#include "base/random.h"
#include "store/backend/backend.h"
#include "store/backend/compressed_record.h"

namespace kvorum::backend {

/// Which frames a defragmentation copies as they are: those whose dictionary holds no compacted value, and
/// those without a dictionary that are too large to gain from one.
struct KeptFrames {
  static constexpr size_t kLargeBytes = 4 * compression::kMaxSampleBytes;

  std::optional<uint64_t> min_epoch{};  ///< absent: no frame is kept

  /// `dictionary` is the record's, and may be null.
  bool Includes(const CompressedRecord& record, const compression::SharedDictionary& dictionary) const {
    return min_epoch &&
           (dictionary == nullptr ? record.plain_bytes >= kLargeBytes : dictionary->epoch() >= *min_epoch);
  }
};

/// The dictionaries for a copy of a database.
struct DictionaryPlan {
  /// Consecutive records of Bucket::kKey, which are in the order of their writing.
  struct Section {
    std::string last_key;
    compression::SharedDictionary dictionary;
  };
  std::deque<Section> sections{};
  uint64_t min_epoch = 0;  ///< see NewestDictionary
  KeptFrames kept{};       ///< need none of the sections' dictionaries
};

/// Samples the whole source of a copy. The plan has one dictionary for all values, and further dictionaries
/// for the sections in which the workload was different. Keeps at most 24 MiB of samples. Not thread-safe.
class DictionaryPlanner {
 public:
  /// Without `compresses`, the plan has only an epoch. Without `covers_all`, the plan samples only the
  /// records that have a dictionary in the source, and ends at the last of them. With `may_keep_frames`, the
  /// plan does not sample the records that the copy can take over.
  DictionaryPlanner(bool compresses, bool covers_all, bool may_keep_frames)
      : compresses_(compresses), covers_all_(covers_all), may_keep_frames_(may_keep_frames) {}

  /// Reads the next few megabytes, and returns whether there is more. Each call may have a new view.
  absl::StatusOr<bool> Step(ReadView& source);
  DictionaryPlan Finish();

 private:
  struct Sample {
    std::string key;
    std::string value;
  };
  void Add(std::string_view key, std::string_view record);
  compression::SharedDictionary Choose(size_t begin, size_t end, const compression::SharedDictionary& current,
                                       const compression::SharedDictionary& common);

  const bool compresses_;
  const bool covers_all_;
  const bool may_keep_frames_;
  Random random_{1};
  uint64_t epoch_ = 0;
  KeptFrames kept_;
  std::string last_key_;
  std::string last_covered_key_;
  std::vector<Sample> samples_;  // by key
  size_t sampled_bytes_ = 0;
  uint64_t one_in_ = 1;  // the share of the records that `samples_` has
};

}  // namespace kvorum::backend
