#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "absl/synchronization/mutex.h"
#include "store/mvcc/key_index.h"
#include "store/mvcc/types.h"

namespace kvorum::mvcc {

/// Counts keys for clients that page through an old revision. Each page reports the number of remaining keys.
/// If keys have changed since, the index must visit them all, which makes paging quadratic. The cache keeps
/// the previous page's count, and subtracts the keys in between. Thread-safe.
class CountCache {
 public:
  /// As KeyIndex::Count. `generation` changes when the index is replaced. REQUIRES: the revision `at` is
  /// complete, and not compacted
  int64_t Count(const KeyIndex& index, uint64_t generation, const KeyRange& range, int64_t at);

  /// Fewer keys are counted quickly enough.
  static constexpr int64_t kMinKeys = 64;

 private:
  struct Entry {
    uint64_t generation = 0;
    int64_t at = 0;
    std::string key;
    std::string end;
    int64_t count = 0;
  };

  absl::Mutex mutex_;
  std::deque<Entry> entries_ ABSL_GUARDED_BY(mutex_);  // the newest first
};

}  // namespace kvorum::mvcc
