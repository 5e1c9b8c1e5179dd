#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "base/clock.h"
#include "base/log.h"
#include "store/backend/backend.h"

namespace kvorum::bootstrap {

/// Clients outlive a recovery, and remember numbers of the lost history: the revision, the Raft term, the
/// index of the v2 API, and the auth revision in their tokens. A recovery that can lack writes raises all
/// four, so that no number is used twice or falls.
struct Raise {
  static constexpr uint64_t kDefaultAmount = 1'000'000'000;
  /// Smaller, so that the restore of an earlier backup still leads above a cluster that was forced since.
  static constexpr uint64_t kForcedAmount = 300'000'000;

  uint64_t amount = 0;  ///< 0: nothing is raised
  uint64_t floor = 0;   ///< a number below this value is raised to this value instead

  /// For a restore that computes its numbers only once. The floor grows with the time, faster than any
  /// cluster's revision, so a second recovery from the same data starts above all numbers that followed the
  /// first. The floor stays below 10^14 for decades; from there on, Lua prints numbers with an exponent.
  static Raise ByTime(const Clock& clock);

  explicit operator bool() const { return amount > 0; }
  uint64_t Of(uint64_t number) const { return amount > 0 && number < floor ? floor : number + amount; }
};

/// Raises the auth revision and the store's `revision`, and returns the new revision. Nothing in the Raft log
/// repeats this change, so the log must begin with a snapshot of the result. REQUIRES: inside an entry
absl::StatusOr<int64_t> RaiseRevisions(backend::Backend& database, int64_t revision, const Raise& raise,
                                       Logger& logger);
/// Schedules a compaction, so that watchers and caches start over. REQUIRES: inside an entry
void MarkCompacted(backend::Backend& database, int64_t revision, Logger& logger);

}  // namespace kvorum::bootstrap
