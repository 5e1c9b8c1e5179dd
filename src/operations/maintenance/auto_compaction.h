#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "base/clock.h"
#include "node/health/revision_ages.h"
#include "operations/maintenance/options.h"

namespace kvorum::maintenance {

/// The policy of automatic compaction (docs/internals/etcd/flags.md, "Auto compaction"). A retention by age
/// compacts to the revision that was current one period ago, and a retention by count to a fixed number of
/// revisions before the current one.
///
/// Every member samples its applied revision on the monotonic clock. Ages and Learn carry the samples across
/// restarts and to new members. Time that no member has measured does not count, so ages are never too high.
class AutoCompaction {
 public:
  explicit AutoCompaction(MonotonicTime now) : started_(now) {}

  /// Call this several times a second on every member. Returns whether to call Decide.
  bool Sample(const Retention& retention, MonotonicTime now, int64_t current_revision);
  /// The revision to compact to, if one is due.
  std::optional<int64_t> Decide(MonotonicTime now) const;
  void OnCompacted(int64_t revision, MonotonicTime now);
  const Retention& retention() const { return retention_; }

  /// A selection of about 32 samples. In an idle cluster, the result stops changing after one period.
  health::RevisionAges Ages(MonotonicTime now) const;
  /// Takes the Ages of another member or of an earlier process.
  void Learn(const health::RevisionAges& ages, MonotonicTime now, int64_t current_revision);

 private:
  bool by_age() const { return retention_.period > std::chrono::nanoseconds(0); }
  /// The minimum time between compactions.
  std::chrono::nanoseconds interval() const;
  void Add(int64_t revision, MonotonicTime time);
  void DropExpired(MonotonicTime now);

  const MonotonicTime started_;
  Retention retention_;
  // When each revision had been applied. The times rise with the revisions, and only the first has expired.
  std::map<int64_t, MonotonicTime> applied_by_;
  std::optional<MonotonicTime> sampled_at_;
  int64_t sampled_revision_ = 0;
  std::optional<MonotonicTime> last_time_;
  int64_t last_revision_ = 0;
};

}  // namespace kvorum::maintenance
