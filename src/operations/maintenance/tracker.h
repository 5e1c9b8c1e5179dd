#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "node/health/cluster_health.h"

namespace kvorum::maintenance {

/// How long each condition has held for a member; nullopt if the condition does not hold now.
struct Track {
  using Span = std::optional<std::chrono::nanoseconds>;
  Span unreachable{};
  Span unhealthy{};  ///< includes short recoveries, as in a crash loop
  Span steady{};     ///< healthy, and keeping up with the committed entries
};
using Tracks = std::map<MemberId, Track>;

/// Tracks the members' health over time, on the leader. All durations restart with each term.
class Tracker {
 public:
  /// A member keeps up as long as it applies committed entries within `max_lag` of learning about them. A
  /// member has recovered once it has been healthy for `recovery`.
  Tracker(std::chrono::nanoseconds max_lag, std::chrono::nanoseconds recovery)
      : max_lag_(max_lag), recovery_(recovery) {}

  /// To be called several times within `max_lag`.
  Tracks Update(const health::ClusterHealth& health, MonotonicTime now);
  /// Restarts the member's `steady` duration.
  void ResetSteady(MemberId id) { since_[id].steady.reset(); }

 private:
  struct Since {
    std::optional<MonotonicTime> unreachable, unhealthy, healthy, steady;
    std::optional<WallTime> started;
    int restarts = 0;  // since the last recovery
    // The commit index that the member still had to apply, and when the member reported that index.
    uint64_t owed_index = 0;
    MonotonicTime owed_at{};
  };
  bool KeepsUp(const health::MemberHealth& member, Since& since) const;

  const std::chrono::nanoseconds max_lag_;
  const std::chrono::nanoseconds recovery_;
  uint64_t term_ = 0;
  std::map<MemberId, Since> since_;
};

}  // namespace kvorum::maintenance
