#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/log.h"
#include "store/backend/backend.h"

namespace kvorum::bootstrap {

/// Clients outlive a recovery, and remember numbers of the lost history: the revision, the Raft term, the
/// index of the v2 API, and the auth revision in their tokens. A recovery that can lack writes raises all
/// four, so that no number is used twice or falls.
struct Raise {
  uint64_t amount = 0;    ///< added to a number that has reached the floor; 0: nothing is raised
  uint64_t floor = 0;     ///< 0 for --bump-revision
  uint64_t archived = 0;  ///< the highest revision in an archive of the cluster

  /// The rule of every recovery. The floor grows by 100,000 a second, faster than any cluster's revision, so
  /// each recovery ends above all earlier ones. Errors: FailedPrecondition if the clock cannot be right.
  static absl::StatusOr<Raise> ByTime(const Clock& clock, int64_t archived = 0);

  explicit operator bool() const { return amount > 0; }
  uint64_t Of(uint64_t number) const {
    const uint64_t highest = std::max(number, archived);
    return highest < floor ? floor : highest + amount;
  }
};

/// Raises the auth revision and the store's `revision`, and returns the new revision. Nothing in the Raft log
/// repeats this change, so the log must begin with a snapshot of the result. REQUIRES: inside an entry
absl::StatusOr<int64_t> RaiseRevisions(backend::Backend& database, int64_t revision, const Raise& raise,
                                       Logger& logger);
/// Schedules a compaction, so that watchers and caches start over. REQUIRES: inside an entry
void MarkCompacted(backend::Backend& database, int64_t revision, Logger& logger);

}  // namespace kvorum::bootstrap
