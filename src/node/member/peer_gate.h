#pragma once

#include <atomic>
#include <chrono>

#include "consensus/replication/raft_loop.h"
#include "node/member/ports.h"
#include "node/member/proposer.h"
#include "node/member/shared_state.h"
#include "store/apply/state.h"

namespace kvorum::member {

/// Passes Raft messages to the RaftLoop, except those from removed members, and acts on what other members
/// claim about this one (recovery/claims.h). Thread-safe.
class PeerGate final : public PeerReceiver {
 public:
  /// Borrows everything.
  PeerGate(apply::State* state, replication::RaftLoop* loop, Proposer* proposer, SharedState* shared,
           std::chrono::nanoseconds election_timeout, bool checks_acked_indexes, const Ports* ports)
      : state_(*state),
        loop_(*loop),
        proposer_(*proposer),
        shared_(*shared),
        election_timeout_(election_timeout),
        checks_acked_indexes_(checks_acked_indexes),
        ports_(*ports) {}

  /// Calls Ports::on_removed, once, unless the member is stopping anyway.
  void OnRemoved();
  /// See replication::RaftLoop::Ports.
  void OnClaim(const replication::LogClaim& claim, const raft::Message& message);
  void Stop() { stopping_.store(true); }

  void Receive(raft::Message message) override;
  void ReceiveSnapshot(raft::Message message, absl::AnyInvocable<void(absl::Status)> done) override;
  void ReportUnreachable(raft::NodeId id) override { loop_.ReportUnreachable(id); }
  void ReportGone(raft::NodeId id) override { loop_.ReportGone(id); }
  void ReportSnapshot(raft::NodeId id, bool finished) override { loop_.ReportSnapshot(id, finished); }
  void OnRefused(const Refusal& refusal) override;
  void OnConflict(Conflict conflict) override;

 private:
  /// Whether a member that awaits a snapshot ignores the message. See BesideEtcd.
  bool DelaysSnapshot(const raft::Message& message);
  bool IsFromRemoved(const raft::Message& message) const;

  apply::State& state_;
  replication::RaftLoop& loop_;
  Proposer& proposer_;
  SharedState& shared_;
  const std::chrono::nanoseconds election_timeout_;
  const bool checks_acked_indexes_;
  const Ports& ports_;
  std::atomic<bool> stopping_{false};
  std::atomic<MonotonicTime> next_heartbeat_at_{};  // while a snapshot is awaited
};

}  // namespace kvorum::member
