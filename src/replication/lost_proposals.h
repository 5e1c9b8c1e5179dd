#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/clock.h"
#include "base/planted_bug.h"
#include "raft/types.h"
#include "replication/ports.h"

namespace kvorum::replication {

/// Finds the requests that were lost with a leader, so that they are proposed again, and none of them twice.
///
/// A proposal that leaves for another member carries the term that it is meant for (Fence), and only the
/// leader of that term appends it. So when the first entry of a later term is applied here, each request that
/// was proposed before that term has been applied, or never will be. Who still waits then was lost, but for
/// those
///   - that were proposed in the new term, which are noted from its beginning;
///   - that went to a leader which does not look at the term, as etcd's members do not;
///   - that a snapshot may have brought, whose entries this member never sees.
///
/// On the raft executor only.
class LostProposals {
 public:
  LostProposals(Waiters* waiters, const Clock* clock, std::chrono::nanoseconds request_timeout)
      : waiters_(*waiters), clock_(*clock), request_timeout_(request_timeout) {}

  /// Whether what is proposed in `term` has to be noted. To be asked before each batch.
  bool NotesIn(raft::Term term);
  void Note(ProposalId id) { noted_.insert(id.value()); }
  /// Of what waits now nothing is proposed again.
  void LeaveAlone() { not_before_ = clock_.Now(); }

  /// Those that were lost. REQUIRES: the first entry of the term is applied, NotesIn is true of it, and what
  /// waits to be proposed is noted
  std::vector<Waiters::Waiting> Take();
  /// Whether Take gave it: then it was on its way to the core still, and is not to be proposed for itself.
  bool WasTaken(ProposalId id) const { return !taken_.empty() && taken_.contains(id.value()); }
  void OnTick(MonotonicTime now) {
    if (!taken_.empty() && now > taken_at_ + request_timeout_) taken_ = {};
  }

  // The term that a message is meant for stands in a field which the protocol leaves free in proposals.

  static void Fence(raft::Message& proposal, raft::Term term) { proposal.log_term = term; }
  /// Whether a proposal that came from another member may be appended by the leader of `term`.
  static bool IsFor(const raft::Message& proposal, raft::Term term) {
    return proposal.log_term == raft::Term(0) || proposal.log_term == term ||
           IsPlanted(PlantedBug::kProposesLate);
  }

 private:
  Waiters& waiters_;
  const Clock& clock_;
  const std::chrono::nanoseconds request_timeout_;
  raft::Term term_;                      // the newest that something was proposed in
  bool notes_ = false;                   // its first entry is not applied yet
  MonotonicTime begun_{};                // when it was seen first
  absl::flat_hash_set<uint64_t> noted_;  // proposed in it
  absl::flat_hash_set<uint64_t> taken_;
  MonotonicTime taken_at_{};
  MonotonicTime not_before_ = MonotonicTime::min();
};

}  // namespace kvorum::replication
