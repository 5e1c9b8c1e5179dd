#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>

#include "base/clock.h"
#include "maintenance/options.h"

namespace kvorum::maintenance {

/// The policy of automatic compaction (docs/reference/flags.md, "Auto compaction"). By age, it compacts to
/// the revision that was current one period ago; by count, to a fixed number of revisions before the current
/// one. Every member collects samples, so that a new leader can continue without delay.
class AutoCompaction {
 public:
  explicit AutoCompaction(const Retention& retention);

  /// How often to call Sample; 0 if nothing is ever compacted.
  std::chrono::nanoseconds step() const { return step_; }
  void Sample(int64_t current_revision);
  /// The revision to compact to, if one is due.
  std::optional<int64_t> Decide(MonotonicTime now) const;
  void OnCompacted(int64_t revision, MonotonicTime now);

 private:
  bool by_age() const { return retention_.period > std::chrono::nanoseconds(0); }

  const Retention retention_;
  std::chrono::nanoseconds interval_{0};  // between compactions by age
  std::chrono::nanoseconds step_{0};
  size_t samples_kept_ = 1;

  std::deque<int64_t> samples_;  // oldest first
  std::optional<MonotonicTime> last_time_;
  int64_t last_revision_ = 0;
};

}  // namespace kvorum::maintenance
