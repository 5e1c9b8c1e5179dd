#pragma once

#include <functional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "consensus/raft/membership.h"
#include "consensus/raft/types.h"

namespace kvorum::replication {

/// Delays a leader's messages that carry only a new commit index. Under load, the next append carries that
/// index too, so a follower wakes once per write instead of twice. Without another write, a notice is sent
/// after `kDelay`, or at once if that keeps happening. Followers with active clients get notices at once,
/// because those clients wait for the commit.
///
/// On the executor only, unless noted.
class CommitNotices {
 public:
  /// Much shorter than a WAL write, but longer than a client needs to send the next request.
  static constexpr std::chrono::microseconds kDelay{250};
  /// How long after a forwarded request a follower counts as having clients.
  static constexpr std::chrono::seconds kClientIdleTime{1};
  /// After useless delays, notices go undelayed for exponentially more turns, up to this number.
  static constexpr int kMaxPauseTurns = 32;

  /// Borrows the executor; `send` may be called until End.
  CommitNotices(Executor* executor, std::function<void(std::vector<raft::Message>)> send)
      : executor_(*executor), send_(std::move(send)) {}

  /// `follower` forwarded a write, or asked for a read. Thread-safe.
  void OnRequest(raft::NodeId follower);
  /// Moves the notices that can wait out of `messages`.
  void HoldBack(std::vector<raft::Message>& messages, const raft::Membership& membership);
  /// Drops the delayed notices, when this member loses leadership or stops.
  void End();

  void CheckInvariants(bool is_leader) const;

 private:
  bool HasClients(raft::NodeId follower, MonotonicTime now);
  void Forget(raft::NodeId follower);

  Executor& executor_;
  const std::function<void(std::vector<raft::Message>)> send_;
  std::vector<raft::Message> held_;  ///< one for each follower
  Executor::TimerId timer_ = 0;
  int pause_ = 0;  ///< the remaining turns without a delay
  int next_pause_ = 0;

  absl::Mutex mutex_;
  absl::flat_hash_map<raft::NodeId, MonotonicTime> last_request_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::replication
