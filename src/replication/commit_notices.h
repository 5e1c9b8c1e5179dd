#pragma once

#include <functional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "raft/membership.h"
#include "raft/types.h"

namespace kvorum::replication {

/// Holds back the messages in which a leader only tells a follower that more is committed. Where writes
/// follow each other, the next one tells it as well, and the follower wakes up once for each write instead of
/// twice. Without another write they leave after `kDelay`, and where that keeps happening, at once. A
/// follower whose own clients write or read gets them at once, because these wait for it.
///
/// On the executor only, unless a method says otherwise.
class CommitNotices {
 public:
  /// Much shorter than a write of the log takes; longer than a client needs to send the next request.
  static constexpr std::chrono::microseconds kDelay{250};
  /// A follower that asked counts as one with clients for so long.
  static constexpr std::chrono::seconds kAttention{1};
  /// Where waiting was in vain again and again, ever more turns with notices pass before it is tried again,
  /// up to so many.
  static constexpr int kLongestPause = 32;

  /// Borrows the executor; `send` may be called until End.
  CommitNotices(Executor* executor, std::function<void(std::vector<raft::Message>)> send)
      : executor_(*executor), send_(std::move(send)) {}

  /// `follower` forwarded a write, or asked for a read. Thread-safe.
  void OnRequest(raft::NodeId follower);
  /// Takes out of a leader's messages what may wait.
  void HoldBack(std::vector<raft::Message>& messages, const raft::Membership& membership);
  /// This member leads no more, or stops.
  void End();

  void CheckInvariants(bool is_leader) const;

 private:
  bool HasClients(raft::NodeId follower, MonotonicTime now);
  void Forget(raft::NodeId follower);

  Executor& executor_;
  const std::function<void(std::vector<raft::Message>)> send_;
  std::vector<raft::Message> held_;  ///< one for each follower
  Executor::TimerId timer_ = 0;
  int pause_ = 0;  ///< turns that are left of it
  int next_pause_ = 0;

  absl::Mutex mutex_;
  absl::flat_hash_map<raft::NodeId, MonotonicTime> asked_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::replication
