#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "health/cluster_health.h"

namespace kvorum::maintenance {

/// For how long something has been true of a member, without a break; nothing if it is not true now.
struct Track {
  using Span = std::optional<std::chrono::nanoseconds>;
  Span silent{};
  Span unwell{};        ///< silent, stalled or being repaired
  Span steady{};        ///< well, and keeping up with the leader
  uint32_t voters = 0;  ///< its --voters when it last answered
};
using Tracks = std::map<MemberId, Track>;

/// A leader's memory of the members. Nothing counts from before its election.
class Tracker {
 public:
  /// A member keeps up while it has applied what was committed `max_lag` before it was asked.
  explicit Tracker(std::chrono::nanoseconds max_lag) : max_lag_(max_lag) {}

  /// To be called several times within `max_lag`.
  void Sample(MonotonicTime now, uint64_t committed_index);
  /// To be called after each poll.
  Tracks Update(const health::ClusterHealth& health, MonotonicTime now);
  /// It has to prove itself again.
  void Distrust(MemberId id) { since_[id].steady.reset(); }

 private:
  struct Since {
    std::optional<MonotonicTime> silent, unwell, steady;
    uint32_t voters = 0;
  };
  struct Mark {
    MonotonicTime time;
    uint64_t committed_index = 0;
  };
  bool KeepsUp(const health::MemberHealth& member, MonotonicTime now) const;

  const std::chrono::nanoseconds max_lag_;
  std::deque<Mark> marks_;  // oldest first
  uint64_t term_ = 0;
  std::map<MemberId, Since> since_;
};

}  // namespace kvorum::maintenance
