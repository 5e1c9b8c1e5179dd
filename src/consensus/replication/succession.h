#pragma once

#include <chrono>
#include <functional>

#include "base/executor.h"
#include "consensus/raft/types.h"

namespace kvorum::replication {

/// Campaigns after the leader's process has exited, without waiting for the election timeout. The remaining
/// voters take turns, to avoid a split vote. There are several rounds, because other voters may notice later,
/// and a candidate that lacks entries loses. On the executor only.
/// REQUIRES: pre-vote, so that no candidate can depose a leader that other voters still reach
class Succession {
 public:
  /// `campaign` may be called until End. Borrows the executor.
  Succession(Executor* executor, std::chrono::nanoseconds heartbeat_interval, std::function<void()> campaign)
      : executor_(*executor), turn_(heartbeat_interval / 4), campaign_(std::move(campaign)) {}

  /// `gone` is the former leader. Does nothing unless `self` is a voter.
  void Begin(const raft::ConfState& conf, raft::NodeId self, raft::NodeId gone);
  /// Stops campaigning.
  void End();
  bool running() const { return timer_ != 0; }

 private:
  void Arm(std::chrono::nanoseconds delay);

  Executor& executor_;
  const std::chrono::nanoseconds turn_;  ///< long enough for one round trip to all voters
  const std::function<void()> campaign_;
  std::chrono::nanoseconds round_{0};
  int rounds_left_ = 0;
  Executor::TimerId timer_ = 0;
};

}  // namespace kvorum::replication
