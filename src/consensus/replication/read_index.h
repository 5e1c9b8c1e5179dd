#pragma once

#include "absl/functional/any_invocable.h"
#include "base/metrics.h"
#include "consensus/replication/core.h"
#include "consensus/replication/inbox.h"
#include "consensus/replication/ports.h"
#include "consensus/replication/read_rounds.h"
#include "consensus/replication/read_witness.h"
#include "consensus/replication/shared_state.h"

namespace kvorum::replication {

/// Confirms linearizable reads (docs/internals/etcd/raft.md, "Linearizable reads"), by the shortest way:
///
/// | this member is                      | it asks                                          | Raft thread |
/// | alone                               | nobody (SharedState::ReadsAreConfirmed)          | no          |
/// | a follower                          | the leader, from the reader's thread             | no          |
/// | the leader of 2 or 3 voters, asked  | nobody: the follower is its quorum (ReadWitness) | no          |
/// | any other leader                    | its followers, through the core                  | yes         |
///
/// A request that gets no answer is repeated through the core.
class ReadIndex {
 public:
  /// All borrowed.
  struct Parts {
    Core* core = nullptr;
    Inbox* inbox = nullptr;
    const SharedState* state = nullptr;
    Transport* transport = nullptr;  ///< may be null
    const Clock* clock = nullptr;
    metrics::Registry* metrics = nullptr;
  };
  /// `first_round`: see ReadRounds.
  ReadIndex(const Parts& parts, uint64_t first_round)
      : parts_(parts), id_(parts.core->id()), rounds_(parts.metrics, first_round), witness_(id_) {}

  using Preview = absl::AnyInvocable<void(const raft::Entry&)>;
  void SetPreview(Preview preview) { preview_ = std::move(preview); }

  // Thread-safe.

  /// See RaftLoop::ConfirmRead and RaftLoop::ConfirmReadAhead.
  void Confirm(PendingRead read);
  /// Returns true if the message could be handled without the core.
  bool Intercept(const raft::Message& message);

  // On the Raft thread.

  /// Has the core start a round, or repeat one that got no answer.
  void RequestThroughCore();
  void OnReadState(const raft::ReadState& answer) { rounds_.OnAnswer(answer, applied()); }
  /// At the end of each turn.
  void OnApplied();
  /// The role, term or membership may have changed. Call before sending messages with the new state.
  void OnStateChange() { witness_.Show(parts_.core->LedTerm().value(), parts_.core->conf_state()); }
  void OnNewLeader() { rounds_.OnLeaderChange(); }
  void OnTick(MonotonicTime now) { rounds_.OnTick(now); }
  bool AwaitsApplied() const { return rounds_.waiting(); }
  /// Fails the reads that wait, and all later ones.
  void Stop();

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  raft::Index applied() const { return raft::Index(parts_.state->applied.load(std::memory_order_acquire)); }
  void StartRound();
  void PreviewCommitted();
  void Send(raft::Message message) const;

  const Parts parts_;
  const raft::NodeId id_;
  ReadRounds rounds_;
  ReadWitness witness_;
  Preview preview_;
  raft::Index previewed_;  // every entry up to this one has been applied or previewed
};

}  // namespace kvorum::replication
