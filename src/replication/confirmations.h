#pragma once

#include <deque>
#include <map>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "replication/core.h"

namespace kvorum::replication {

/// On a leader: until when each member has confirmed the log. That is what its health is judged by. Times are
/// those of ticks, and err on the early side. On the Raft thread, except Current.
class Confirmations {
 public:
  struct Times {
    MonotonicTime known_since{};  ///< to this leader
    std::optional<MonotonicTime> heard_at{};
    /// It has on its disk all that the log had then, and has answered since.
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
