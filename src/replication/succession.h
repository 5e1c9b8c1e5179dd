#pragma once

#include <chrono>
#include <functional>

#include "base/executor.h"
#include "raft/types.h"

namespace kvorum::replication {

/// Campaigns for the place of a leader whose process ended, without waiting for the election timeout. Who is
/// left takes turns, so that they do not split the vote, and goes round a few times: the others may notice
/// later, and whoever lacks entries is refused. REQUIRES: pre-vote, which lets nobody depose a leader that
/// others still hear.
///
/// On the executor only.
class Succession {
 public:
  /// `campaign` may be called until End. Borrows the executor.
  Succession(Executor* executor, std::chrono::nanoseconds heartbeat_interval, std::function<void()> campaign)
      : executor_(*executor), turn_(heartbeat_interval / 4), campaign_(std::move(campaign)) {}

  /// `gone` led. Nothing happens where `self` has no vote.
  void Begin(const raft::ConfState& conf, raft::NodeId self, raft::NodeId gone);
  /// Somebody leads, or nobody may any more.
  void End();
  bool running() const { return timer_ != 0; }

 private:
  void Arm(std::chrono::nanoseconds delay);

  Executor& executor_;
  const std::chrono::nanoseconds turn_;  ///< long enough for a question to all and their answers
  const std::function<void()> campaign_;
  std::chrono::nanoseconds round_{0};
  int rounds_left_ = 0;
  Executor::TimerId timer_ = 0;
};

}  // namespace kvorum::replication
