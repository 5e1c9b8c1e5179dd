#include "consensus/replication/inbox.h"

#include <utility>

#include "base/check.h"

namespace kvorum::replication {
namespace {

constexpr size_t kMaxWaitingMessages = 4096;
constexpr size_t kKeptCapacity = 256;

}  // namespace

void Inbox::Batch::Clear() {
  const auto clear = [](auto& list) {
    list.clear();
    if (list.capacity() > kKeptCapacity) list.shrink_to_fit();
  };
  clear(calls);
  clear(appended);
  clear(applied);
  clear(after_apply);
  clear(messages);
  message_bytes = 0;
  clear(proposals);
  clear(conf_changes);
}

void Inbox::PostTurn() {
  if (std::exchange(turn_posted_, true)) return;
  executor_.Post([this] {
    // Here, not in Take: the loop also takes turns that were not posted, and posted ones must not pile up.
    {
      absl::MutexLock lock(&mutex_);
      turn_posted_ = false;
    }
    turn_();
  });
}

void Inbox::AddMessage(raft::Message&& message) {
  const uint64_t bytes = raft::PayloadSize(message.entries);
  Post([&](Batch& batch) {
    if (batch.messages.size() >= kMaxWaitingMessages) return;
    if (bytes > 0 && batch.message_bytes > max_message_bytes_.value()) return;
    batch.message_bytes += bytes;
    batch.messages.push_back(std::move(message));
  });
}

void Inbox::AddApplied(std::vector<raft::Message> responses) {
  absl::MutexLock lock(&mutex_);
  if (closed_) return;
  waiting_->applied.push_back(std::move(responses));
  if (wakeups_.on_applied) PostTurn();
}

void Inbox::AddAppended(Appended appended) {
  absl::MutexLock lock(&mutex_);
  if (closed_) return;
  waiting_->appended.push_back(std::move(appended));
  if (wakeups_.on_appended) PostTurn();
}

Inbox::Batch* Inbox::Take() {
  absl::MutexLock lock(&mutex_);
  if (closed_) return nullptr;
  taken_.swap(waiting_);
  return taken_.get();
}

void Inbox::SetWakeups(Wakeups wakeups) {
  absl::MutexLock lock(&mutex_);
  wakeups_ = wakeups;
  const bool has_come = (wakeups.on_applied && !waiting_->applied.empty()) ||
                        (wakeups.on_appended && !waiting_->appended.empty());
  if (has_come && !closed_) PostTurn();
}

bool Inbox::turn_posted() const {
  absl::MutexLock lock(&mutex_);
  return turn_posted_;
}

void Inbox::Close() {
  auto rest = std::make_unique<Batch>();
  {
    absl::MutexLock lock(&mutex_);
    closed_ = true;
    rest.swap(waiting_);
  }
  for (Executor::Task& call : rest->calls) call();
}

void Inbox::CheckInvariants(Wakeups needed) const {
  absl::MutexLock lock(&mutex_);
  KVORUM_CHECK(waiting_->calls.empty() && waiting_->after_apply.empty());
  KVORUM_CHECK(waiting_->messages.empty());
  KVORUM_CHECK(waiting_->proposals.empty() && waiting_->conf_changes.empty());
  KVORUM_CHECK(!needed.on_applied || (wakeups_.on_applied && waiting_->applied.empty()),
               "the loop sleeps through what is applied");
  KVORUM_CHECK(!needed.on_appended || (wakeups_.on_appended && waiting_->appended.empty()),
               "the loop sleeps through what is written");
}

}  // namespace kvorum::replication
