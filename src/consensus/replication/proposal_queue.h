#pragma once

#include <deque>
#include <utility>

#include "absl/functional/function_ref.h"
#include "consensus/replication/core.h"
#include "consensus/replication/inbox.h"
#include "consensus/replication/lost_proposals.h"
#include "consensus/replication/ports.h"

namespace kvorum::replication {

/// Holds proposals and changes of the membership until the core takes them, and puts back those that were
/// lost with a leader. On the Raft thread only.
class ProposalQueue {
 public:
  /// Borrows everything. `transport` is null if there are no other members.
  ProposalQueue(Core* core, const StateMachine* state_machine, Waiters* waiters, const Transport* transport,
                const Clock* clock, std::chrono::nanoseconds request_timeout);

  void Add(Proposal&& proposal);
  void Add(ConfChangeProposal&& change) { conf_changes_.push_back(std::move(change)); }
  /// Takes a forwarded kProp. With `log_is_behind`, the message is queued, or dropped if the queue is full.
  void AddForwarded(raft::Message&& message, bool log_is_behind);
  /// Passes queued proposals to the core. With `log_is_behind`, passes only membership changes.
  void Propose(bool log_is_behind);
  bool empty() const { return proposals_.empty() && forwarded_.empty() && conf_changes_.empty(); }

  /// Queues the proposals that were lost in earlier terms. REQUIRES: the first entry of `term` is applied
  void RequeueLost(raft::Term term);
  /// A snapshot may contain any of the proposals that wait, so none of them can count as lost.
  void OnSnapshot() { lost_.ExcludePending(); }
  /// Drops overdue proposals.
  void OnTick(MonotonicTime now);

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  void Drop(absl::FunctionRef<bool(const Proposal&)> which);
  bool IsStale(const Proposal& proposal) const;
  /// Calls `propose`, whose batch starts with `*first`. A leader stamps `*first` once per term and second.
  void ProposeStamped(Bytes* first, absl::FunctionRef<void()> propose);
  void ProposeForwarded(raft::Message&& message);
  raft::Message PopForwarded();
  void ProposeEntries();
  void ProposeConfChanges();

  Core& core_;
  const StateMachine& state_machine_;
  Waiters& waiters_;
  const Transport* const transport_;
  const Clock& clock_;
  const std::chrono::nanoseconds request_timeout_;

  /// Invariant: none is stale.
  std::deque<Proposal> proposals_;
  struct Forwarded {
    raft::Message message;
    MonotonicTime deadline;
  };
  std::deque<Forwarded> forwarded_;
  uint64_t forwarded_bytes_ = 0;
  /// The core takes one at a time, and would drop the others.
  std::deque<ConfChangeProposal> conf_changes_;
  LostProposals lost_;
  std::pair<raft::Term, int64_t> stamped_;  ///< the term and second of the last stamp in the log
};

}  // namespace kvorum::replication
