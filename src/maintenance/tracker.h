#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "health/cluster_health.h"

namespace kvorum::maintenance {

/// For how long something has been true of a member; nothing if it is not true now.
struct Track {
  using Span = std::optional<std::chrono::nanoseconds>;
  Span silent{};
  Span unwell{};  ///< short recoveries included, as in a crash loop
  Span steady{};  ///< well, and applying what it gets
};
using Tracks = std::map<MemberId, Track>;

/// A leader's memory of the members. Nothing counts from before its election.
class Tracker {
 public:
  /// A member keeps up while it applies what it knows to be committed within `max_lag`. It has recovered when
  /// it has been well for `recovery`.
  Tracker(std::chrono::nanoseconds max_lag, std::chrono::nanoseconds recovery)
      : max_lag_(max_lag), recovery_(recovery) {}

  /// To be called several times within `max_lag`.
  Tracks Update(const health::ClusterHealth& health, MonotonicTime now);
  /// It has to prove itself again.
  void Distrust(MemberId id) { since_[id].steady.reset(); }

 private:
  struct Since {
    std::optional<MonotonicTime> silent, unwell, well, steady;
    std::optional<WallTime> started;
    int restarts = 0;  // since it last recovered
    // What it had yet to apply when it was asked.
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
