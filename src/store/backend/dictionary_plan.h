#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/random.h"
#include "store/backend/backend.h"

namespace kvorum::backend {

/// The dictionaries for a copy of a database.
struct DictionaryPlan {
  /// Consecutive records of Bucket::kKey, which are in the order of their writing.
  struct Section {
    std::string last_key;
    compression::SharedDictionary dictionary;
  };
  std::deque<Section> sections{};
  uint64_t min_epoch = 0;  ///< see NewestDictionary
};

/// Samples the whole source of a copy. The plan has one dictionary for all values, and further dictionaries
/// for the sections in which the workload was different. Keeps at most 24 MiB of samples. Not thread-safe.
class DictionaryPlanner {
 public:
  /// Without `compresses`, the plan has only an epoch. Without `covers_all`, the plan samples only the
  /// records that have a dictionary in the source, and ends at the last of them.
  explicit DictionaryPlanner(bool compresses, bool covers_all = true)
      : compresses_(compresses), covers_all_(covers_all) {}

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
  Random random_{1};
  uint64_t epoch_ = 0;
  std::string last_key_;
  std::string last_covered_key_;
  std::vector<Sample> samples_;  // by key
  size_t sampled_bytes_ = 0;
  uint64_t one_in_ = 1;  // the share of the records that `samples_` has
};

}  // namespace kvorum::backend
