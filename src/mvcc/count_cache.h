#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "absl/synchronization/mutex.h"
#include "mvcc/key_index.h"
#include "mvcc/types.h"

namespace kvorum::mvcc {

/// Counts keys for clients that read an old revision page by page. Each page tells how many keys are left,
/// and if they have changed since, the index has to look at every one: that would be quadratic. So the count
/// of the page before is kept, and only the keys in between are taken off. Thread-safe.
class CountCache {
 public:
  /// As KeyIndex::Count. `generation` changes when the index is replaced. REQUIRES: the revision `at` is
  /// complete, and not compacted
  int64_t Count(const KeyIndex& index, uint64_t generation, const KeyRange& range, int64_t at);

  /// Fewer keys are counted quickly enough.
  static constexpr int64_t kLeastKeys = 64;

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
