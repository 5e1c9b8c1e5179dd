#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/clock.h"
#include "base/planted_bug.h"
#include "consensus/raft/types.h"
#include "consensus/replication/ports.h"

namespace kvorum::replication {

/// Finds the proposals that were lost with a leader, so that they can be retried without being applied twice.
///
/// A forwarded proposal names a term (Fence), and only the leader of that term accepts the proposal. Once the
/// first entry of a later term is applied here, each earlier proposal has therefore been applied, or never
/// will be. Any request that is still pending was lost, unless the request
///   - was proposed in the new term (Note);
///   - went to a leader that ignores the fence, such as etcd; or
///   - may be contained in a snapshot, whose entries this member never sees.
///
/// On the Raft thread only.
class LostProposals {
 public:
  LostProposals(Waiters* waiters, const Clock* clock, std::chrono::nanoseconds request_timeout)
      : waiters_(*waiters), clock_(*clock), request_timeout_(request_timeout) {}

  /// Whether proposals in `term` must be passed to Note. Call before each batch.
  bool NotesIn(raft::Term term);
  void Note(ProposalId id) { noted_.insert(id.value()); }
  /// Excludes all currently pending requests from retries.
  void ExcludePending() { not_before_ = clock_.Now(); }

  /// Returns the lost proposals.
  /// REQUIRES: the term's first entry is applied, NotesIn(term) is true, and all queued proposals are noted
  std::vector<Waiters::Waiting> Take();
  /// Whether Take has returned `id`. If so, the original that was still in the inbox must be dropped.
  bool WasTaken(ProposalId id) const { return !taken_.empty() && taken_.contains(id.value()); }
  void OnTick(MonotonicTime now) {
    if (!taken_.empty() && now > taken_at_ + request_timeout_) taken_ = {};
  }

  // The fence uses a field that is otherwise unused in proposals.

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
  raft::Term term_;                      // the newest term with a proposal
  bool notes_ = false;                   // the first entry of `term_` is not applied yet
  MonotonicTime begun_{};                // when `term_` was first seen
  absl::flat_hash_set<uint64_t> noted_;  // proposed in `term_`
  absl::flat_hash_set<uint64_t> taken_;
  MonotonicTime taken_at_{};
  MonotonicTime not_before_ = MonotonicTime::min();
};

}  // namespace kvorum::replication
