#pragma once

#include <deque>
#include <utility>

#include "absl/functional/function_ref.h"
#include "replication/core.h"
#include "replication/inbox.h"
#include "replication/lost_proposals.h"
#include "replication/ports.h"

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
  /// Takes a kProp from another member. With `log_is_behind`, the message waits, or is dropped if too many
  /// do.
  void AddForwarded(raft::Message&& message, bool log_is_behind);
  /// Gives the core all that it takes. With `log_is_behind`, only changes of the membership.
  void Propose(bool log_is_behind);
  bool empty() const { return proposals_.empty() && forwarded_.empty() && conf_changes_.empty(); }

  /// The first entry of `term` was applied, so whoever still waits for an earlier proposal waits in vain.
  void RequeueLost(raft::Term term);
  /// A snapshot may contain any of the proposals that wait, so none of them can count as lost.
  void OnSnapshot() { lost_.LeaveAlone(); }
  /// Drops what is past its deadline.
  void OnTick(MonotonicTime now);

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  void Drop(absl::FunctionRef<bool(const Proposal&)> which);
  bool IsStale(const Proposal& proposal) const;
  /// A leader stamps the first proposal of its term, and of each second. `propose` gives the core what begins
  /// with `*first`.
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
