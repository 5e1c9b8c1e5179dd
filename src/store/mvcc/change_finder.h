#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "store/mvcc/revision_reader.h"
#include "store/mvcc/watch_history.h"
#include "store/mvcc/watcher_table.h"

namespace kvorum::mvcc {

/// Finds the changes of one revision for any number of key ranges, and reads the revision only once.
/// Thread-safe after the last Add. The mutex is not held during a read.
class ChangeFinder {
 public:
  /// Equal ranges have the same ID.
  using RangeId = const WatchGroup*;

  ChangeFinder(WatchHistory* history, int64_t revision) : history_(*history), revision_(revision) {}

  /// REQUIRES: no step has begun
  RangeId Add(const KeyRange& range) { return ranges_.Acquire(range); }

  /// Also true after a failure.
  bool is_done() const;
  /// Reads a few hundred changes. Returns how many changes and matches the step has handled.
  size_t Step();

  /// At most a few hundred changes from the sub-revision `from` on, the first of which may be in the range.
  /// Nothing if no change of the range follows. Errors: as RevisionReader. REQUIRES: is_done()
  absl::StatusOr<std::optional<ChangeSpan>> Next(RangeId range, int64_t from) const;

 private:
  struct Section;

  absl::StatusOr<Section> Read(int64_t first) const;

  WatchHistory& history_;
  const int64_t revision_;
  WatcherTable ranges_;

  mutable absl::Mutex mutex_;
  int64_t read_end_ ABSL_GUARDED_BY(mutex_) = 0;  // a sub-revision
  bool is_done_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<RangeId, std::vector<ChangeSpan>> spans_ ABSL_GUARDED_BY(mutex_);  // ascending
};

}  // namespace kvorum::mvcc
