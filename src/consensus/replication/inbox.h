#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/dynamic_limit.h"
#include "base/executor.h"
#include "consensus/raft/types.h"
#include "consensus/replication/ports.h"

namespace kvorum::replication {

struct Proposal {
  ProposalId id;
  Bytes entry;
  MonotonicTime deadline;
  /// If set, the proposal is dropped unless this member leads in that term.
  std::optional<raft::Term> as_leader_of;
  SharedAttachment attachment{};  ///< of `entry`
};

/// A kProp with one change of the membership, from this member or forwarded by another.
struct ConfChangeProposal {
  raft::Message message;
  MonotonicTime deadline;
  /// For a leader's own change: the proposal's ID, and the applied index at the time of the decision.
  struct Decision {
    ProposalId id;
    raft::Index at;
  };
  std::optional<Decision> decision{};
};

/// A durable write, and the messages that were waiting for the write.
struct Appended {
  Boxed<raft::Snapshot> snapshot;
  std::vector<raft::Entry> entries;
  std::vector<raft::Message> responses;
};

/// Collects input for the Raft thread, with one wake-up per burst.
///
/// Most completions from the disk and the state machine only let Raft free memory. To save a wake-up per
/// batch, those wait for the next turn, unless the loop has requested them (SetWakeups).
///
/// Thread-safe, except where noted.
class Inbox {
 public:
  struct Batch {
    std::vector<Executor::Task> calls;
    std::vector<Appended> appended;
    std::vector<std::vector<raft::Message>> applied;  ///< the responses for each batch of entries
    std::vector<Executor::Task> after_apply;          ///< run when the core knows `applied`
    std::vector<raft::Message> messages;
    uint64_t message_bytes = 0;
    std::vector<Proposal> proposals;
    std::vector<ConfChangeProposal> conf_changes;

    /// Keeps the memory that a usual turn needs.
    void Clear();
  };
  struct Wakeups {
    bool on_applied = true;
    bool on_appended = true;
  };

  /// `turn` is posted to `executor` whenever there is something to take. Messages with entries are dropped
  /// while more than `max_message_bytes` of them wait.
  Inbox(Executor* executor, DynamicLimit max_message_bytes, std::function<void()> turn)
      : executor_(*executor), max_message_bytes_(std::move(max_message_bytes)), turn_(std::move(turn)) {}

  /// Calls `add(Batch&)` and wakes the loop. Once closed, does neither and returns false.
  template <typename Add>
  bool Post(Add add) {
    absl::MutexLock lock(&mutex_);
    if (closed_) return false;
    add(*waiting_);
    PostTurn();
    return true;
  }
  /// Runs `task` at the start of the next turn.
  bool Call(Executor::Task task) {
    return Post([&task](Batch& batch) { batch.calls.push_back(std::move(task)); });
  }
  void Wake() {
    Post([](Batch&) {});
  }
  /// Drops the message if the inbox is full. Raft retransmits.
  void AddMessage(raft::Message&& message);
  void AddApplied(std::vector<raft::Message> responses);
  void AddAppended(Appended appended);

  // On the Raft thread.

  /// Returns all queued input; null once closed. The caller must clear the batch before the next call.
  Batch* Take();
  void SetWakeups(Wakeups wakeups);
  bool turn_posted() const;
  /// Rejects further input, and runs the queued calls.
  void Close();
  /// Checks that no needed input is queued, and that `needed` wakes the loop. REQUIRES: !turn_posted()
  void CheckInvariants(Wakeups needed) const;

 private:
  void PostTurn() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Executor& executor_;
  const DynamicLimit max_message_bytes_;
  const std::function<void()> turn_;

  mutable absl::Mutex mutex_;
  std::unique_ptr<Batch> waiting_ ABSL_GUARDED_BY(mutex_) = std::make_unique<Batch>();
  Wakeups wakeups_ ABSL_GUARDED_BY(mutex_);
  bool turn_posted_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;

  std::unique_ptr<Batch> taken_ = std::make_unique<Batch>();  // owned by the Raft thread
};

}  // namespace kvorum::replication
