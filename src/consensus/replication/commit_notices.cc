#include "consensus/replication/commit_notices.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum::replication {
namespace {

constexpr size_t kMaxFollowers = 64;

/// Other empty appends probe the follower's log, and need a response.
bool IsCommitNotice(const raft::Message& message, const raft::Membership& membership) {
  if (message.type != raft::MessageType::kApp || !message.entries.empty()) return false;
  const auto found = membership.progress.find(message.to);
  return found != membership.progress.end() && found->second.state == raft::ProgressState::kReplicate &&
         !found->second.inflights.full();
}

}  // namespace

void CommitNotices::OnRequest(raft::NodeId follower) {
  const MonotonicTime now = executor_.clock().Now();
  absl::MutexLock lock(&mutex_);
  // Bounds the map, because the IDs come from the network.
  if (last_request_at_.size() >= kMaxFollowers) last_request_at_.clear();
  last_request_at_[follower] = now;
}

bool CommitNotices::HasClients(raft::NodeId follower, MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  const auto found = last_request_at_.find(follower);
  if (found == last_request_at_.end()) return false;
  if (now - found->second < kClientIdleTime) return true;
  last_request_at_.erase(found);
  return false;
}

void CommitNotices::Forget(raft::NodeId follower) {
  std::erase_if(held_, [follower](const raft::Message& held) { return held.to == follower; });
}

void CommitNotices::HoldBack(std::vector<raft::Message>& messages, const raft::Membership& membership) {
  const MonotonicTime now = executor_.clock().Now();
  bool any = false;
  std::erase_if(messages, [&](raft::Message& message) {
    if (message.type != raft::MessageType::kApp) return false;
    // This append supersedes any delayed notice.
    Forget(message.to);
    if (!IsCommitNotice(message, membership)) return false;
    any = true;
    if (pause_ > 0 || HasClients(message.to, now)) return false;
    held_.push_back(std::move(message));
    return true;
  });
  if (any && pause_ > 0) --pause_;
  if (held_.empty()) {
    if (timer_ != 0) next_pause_ = 0;  // the delay saved a message
    return End();
  }
  if (timer_ != 0) return;
  timer_ = executor_.PostAt(now + kDelay, [this] {
    timer_ = 0;
    pause_ = std::exchange(next_pause_, std::clamp(2 * next_pause_, 1, kMaxPauseTurns));
    send_(std::exchange(held_, {}));
  });
}

void CommitNotices::End() {
  held_.clear();
  if (timer_ != 0) executor_.CancelTimer(std::exchange(timer_, 0));
}

void CommitNotices::CheckInvariants(bool is_leader) const {
  KVORUM_CHECK(held_.empty() || is_leader);
  KVORUM_CHECK(held_.empty() == (timer_ == 0), "notices are held back for ever");
}

}  // namespace kvorum::replication
