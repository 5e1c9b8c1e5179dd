#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>

#include "base/clock.h"
#include "maintenance/options.h"

namespace kvorum::maintenance {

/// The policy of automatic compaction (docs/reference/flags.md, "Auto compaction"). By age, it compacts to
/// the revision that was current one period ago; by count, to a fixed number of revisions before the current
/// one. The age comes from the stored revision times, until this member has run for a whole period. From then
/// on it comes from samples on the monotonic clock, which also work under an etcd leader.
class AutoCompaction {
 public:
  /// The last revision of at least this age, by the stored times; null if that is unknown.
  using StoredRevision = std::function<std::optional<int64_t>(std::chrono::nanoseconds age)>;
  AutoCompaction(MonotonicTime now, StoredRevision stored) : started_(now), stored_(std::move(stored)) {}

  /// Call this several times a second on every member. Returns whether to call Decide.
  bool Sample(const Retention& retention, MonotonicTime now, int64_t current_revision);
  /// The revision to compact to, if one is due.
  std::optional<int64_t> Decide(MonotonicTime now) const;
  void OnCompacted(int64_t revision, MonotonicTime now);
  const Retention& retention() const { return retention_; }

 private:
  struct Seen {
    MonotonicTime time;
    int64_t revision = 0;
  };
  bool by_age() const { return retention_.period > std::chrono::nanoseconds(0); }
  /// The least time between compactions.
  std::chrono::nanoseconds interval() const;

  const MonotonicTime started_;
  const StoredRevision stored_;
  Retention retention_;
  std::deque<Seen> samples_;  // oldest first; at most one is older than the period
  std::optional<MonotonicTime> last_time_;
  int64_t last_revision_ = 0;
};

}  // namespace kvorum::maintenance
