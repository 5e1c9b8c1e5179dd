#pragma once

#include <deque>
#include <map>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "consensus/replication/core.h"

namespace kvorum::replication {

/// Tracks on the leader when each member last had the whole Raft log, which determines the member's health.
/// Times are rounded down to ticks. On the Raft thread, except Current.
class Confirmations {
 public:
  struct Times {
    MonotonicTime known_since{};  ///< to this leader
    std::optional<MonotonicTime> heard_at{};
    /// The member has all entries from before this time on disk, and has responded since.
    std::optional<MonotonicTime> confirmed_at{};
  };
  using All = std::map<raft::NodeId, Times>;

  /// Borrows the core.
  explicit Confirmations(const Core* core) : core_(*core) {}

  void OnHeartbeatResponse(raft::NodeId from) {
    if (const auto found = members_.find(from); found != members_.end()) found->second.has_answered = true;
  }
  void OnTick(MonotonicTime now);

  /// Empty unless this member has led in `term` for a tick. Thread-safe.
  All Current(raft::Term term) const;

 private:
  struct Member {
    Times times;
    raft::Index match{};
    bool has_answered = false;  ///< since the last tick
  };
  /// The log had grown to `index` at the tick after `time`.
  struct Growth {
    MonotonicTime time;
    raft::Index index;
  };

  const Core& core_;
  MonotonicTime last_tick_{};
  std::deque<Growth> growths_;  // oldest first
  std::map<raft::NodeId, Member> members_;

  mutable absl::Mutex mutex_;
  raft::Term term_ ABSL_GUARDED_BY(mutex_);
  All current_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::replication
