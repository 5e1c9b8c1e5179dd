#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>

#include "base/clock.h"
#include "consensus/raft/types.h"

namespace kvorum::member {

/// The clock by which v2 keys expire. Equals the wall clock while no key has a TTL. Otherwise advances with
/// the monotonic clock, so that a jump of the wall clock neither shortens nor extends a TTL, and the leader
/// corrects the difference slowly. Followers adopt the leader's time (V2Expirer), so the time is continuous
/// across failovers. A new process starts from the wall clock.
///
/// WallNow and Now are thread-safe. The other methods run on the apply executor.
class V2Clock final : public Clock {
 public:
  explicit V2Clock(const Clock* clock) : clock_(*clock) {}

  MonotonicTime Now() const override { return clock_.Now(); }
  WallTime WallNow() const override {
    const int64_t ahead = ahead_.load(std::memory_order_relaxed);
    if (ahead == kAsWallClock) return clock_.WallNow();
    return WallTime(clock_.Now().time_since_epoch() + std::chrono::nanoseconds(ahead));
  }

  /// Ignores jumps of the wall clock from now on, because some key has a TTL.
  void Hold() {
    if (ahead_.load(std::memory_order_relaxed) == kAsWallClock) Set(clock_.WallNow());
  }
  /// Moves towards the wall clock by up to `max_step`.
  void Approach(std::chrono::nanoseconds max_step) {
    const std::chrono::nanoseconds off = clock_.WallNow() - WallNow();
    Set(WallNow() + std::clamp(off, -max_step, max_step));
  }
  /// Returns to the wall clock, because no key has a TTL.
  void Release() {
    ahead_.store(kAsWallClock, std::memory_order_relaxed);
    followed_at_.reset();
  }

  /// Ignores the times in entries up to `last`, which predate this process by an unknown amount.
  void BeginBehind(raft::Index last) { last_at_start_ = last; }
  /// Adopts the leader's time from `entry`. The entry may have waited long for a quorum, so the clock moves
  /// back at no more than twice a leader's correction rate. The first time has no such bound, so it must come
  /// from the current term: an earlier entry may predate an outage. The local wall clock is preferred to the
  /// first time if that clock is only slightly ahead.
  void Follow(const raft::Entry& entry, raft::Term current_term, WallTime time) {
    if (entry.index <= last_at_start_ || (!followed_at_ && entry.term < current_term)) return;
    // No clock shows such a time, and sums with that time could overflow.
    if (time < WallTime() || time > std::chrono::sys_days(std::chrono::year(2200) / 1 / 1)) return;
    const MonotonicTime now = clock_.Now();
    if (followed_at_) {
      time = std::max(time, WallNow() - std::min((now - *followed_at_) / 10, kMaxStepBack));
    } else if (const auto ahead = clock_.WallNow() - time; ahead > ahead.zero() && ahead < kMaxEntryDelay) {
      time += ahead;
    }
    followed_at_ = now;
    Set(time);
  }

 private:
  static constexpr int64_t kAsWallClock = INT64_MIN;
  /// The longest plausible delay of an entry. A wall clock that is further ahead counts as wrong.
  static constexpr std::chrono::minutes kMaxEntryDelay{1};
  /// Bounds the step after an outage, when the next entry is as old as the outage was long.
  static constexpr std::chrono::nanoseconds kMaxStepBack = std::chrono::milliseconds(100);

  void Set(WallTime now) {
    ahead_.store((now.time_since_epoch() - clock_.Now().time_since_epoch()).count(),
                 std::memory_order_relaxed);
  }

  const Clock& clock_;
  raft::Index last_at_start_;
  std::optional<MonotonicTime> followed_at_;
  std::atomic<int64_t> ahead_{kAsWallClock};  // the offset from the monotonic clock in ns; read by any thread
};

}  // namespace kvorum::member
