#include "node/member/peer_gate.h"

#include <utility>

#include "base/planted_bug.h"
#include "consensus/raft/raft.h"
#include "consensus/replication/errors.h"
#include "node/member/failure.h"
#include "node/recovery/claims.h"
#include "store/apply/errors.h"

namespace kvorum::member {
namespace {

recovery::Claim ClaimOf(replication::LogClaim::Kind kind) {
  using Kind = replication::LogClaim::Kind;
  if (kind == Kind::kLogWasLonger) return recovery::Claim::kLogWasLonger;
  return kind == Kind::kEntriesDiffer ? recovery::Claim::kEntriesDiffer : recovery::Claim::kOtherVoters;
}

}  // namespace

void PeerGate::Receive(raft::Message message) {
  // Snapshots arrive with a database, through ReceiveSnapshot.
  if (message.type == raft::MessageType::kSnap) return;
  if (IsFromRemoved(message)) return;
  if (message.type == raft::MessageType::kProp && shared_.integrity.load(std::memory_order_relaxed).is_doomed)
    return;
  if (shared_.beside_etcd.awaits_snapshot.load(std::memory_order_relaxed) && DelaysSnapshot(message)) return;
  if (!checks_acked_indexes_) replication::AckedIndexes::Erase(message);
  if (message.type == raft::MessageType::kHeartbeat) state_.lessor().OnLeaderHeard(election_timeout_ / 2);
  loop_.Receive(std::move(message));
}

bool PeerGate::DelaysSnapshot(const raft::Message& message) {
  // Raft still rejects entries after a gap, which makes the leader probe until it has compacted its log.
  if (message.type == raft::MessageType::kApp) return message.index.value() <= shared_.last_index.load();
  if (message.type != raft::MessageType::kHeartbeat) return false;
  // etcd answers each response to a heartbeat with a probe of up to 1 MB, and every read causes a heartbeat.
  const MonotonicTime now = ports_.clock->Now();
  if (now < next_heartbeat_at_.load()) return true;
  next_heartbeat_at_.store(now + election_timeout_ / 3);
  return false;
}

bool PeerGate::IsFromRemoved(const raft::Message& message) const {
  if (!state_.cluster().IsRemoved(MemberId(message.from.value()))) return false;
  KVORUM_LOG(*ports_.logger, kWarn, "rejected Raft message from removed member",
             LogField::Id("local-member-id", state_.cluster().local().value()),
             LogField::Id("removed-member-id", message.from.value()));
  return true;
}

void PeerGate::ReceiveSnapshot(raft::Message message, absl::AnyInvocable<void(absl::Status)> done) {
  if (message.type != raft::MessageType::kSnap || !message.snapshot || message.snapshot->empty()) {
    return done(absl::InvalidArgumentError("wrong raft message type"));
  }
  if (IsFromRemoved(message)) {
    return done(absl::PermissionDeniedError("cannot process message from removed member"));
  }
  // Saves the snapshot file first, because Raft may record the snapshot in the WAL at once.
  raft::Snapshot snapshot = *message.snapshot;
  ports_.snapshots->Save(std::move(snapshot), [this, message = std::move(message),
                                               done = std::move(done)](absl::Status status) mutable {
    if (status.ok() && ports_.on_copy) status = ports_.on_copy(message.snapshot->metadata.index.value());
    if (status.ok()) loop_.Receive(std::move(message));
    done(std::move(status));
  });
}

void PeerGate::OnRefused(const Refusal& refusal) {
  const bool removed = refusal.reason == Refusal::Reason::kSenderRemoved &&
                       refusal.cluster == state_.cluster().id() &&
                       refusal.sender.value() == state_.cluster().local().value();
  if (IsPlanted(PlantedBug::kAnyRefusalRemoves)) return OnRemoved();
  if (!removed) return;
  const recovery::Position position{
      .is_in_quorum =
          state_.cluster().local_role() == cluster::Role::kVoter && shared_.FollowsWorkingLeader(),
      .is_backed_by_leader = refusal.remote.value() == shared_.leader.load(std::memory_order_acquire)};
  if (recovery::JudgeClaim(recovery::Claim::kRemoved, position) == recovery::Reaction::kLeave)
    return OnRemoved();
  OnConflict({.other = MemberId(refusal.remote.value()), .evidence = std::string(kClaimsRemoval)});
}

void PeerGate::OnClaim(const replication::LogClaim& claim, const raft::Message& message) {
  const recovery::Reaction reaction =
      recovery::JudgeClaim(ClaimOf(claim.kind), {.is_in_quorum = shared_.FollowsWorkingLeader(),
                                                 .is_only_voter = claim.is_against_only_voter,
                                                 .is_restored = shared_.is_restored.load(),
                                                 .is_backed_by_leader = claim.is_from_leader});
  if (reaction == recovery::Reaction::kResync)
    return StopOnError(shared_, ports_, replication::ForgottenError(claim.evidence));
  Conflict conflict{.other = MemberId(message.from.value()), .evidence = claim.evidence};
  if (raft::IsFromLeader(message.type)) conflict.leader_history.emplace();
  OnConflict(std::move(conflict));
  if (reaction == recovery::Reaction::kStop)
    StopOnError(shared_, ports_, replication::ConflictError(claim.evidence));
}

void PeerGate::OnConflict(Conflict conflict) {
  if (ports_.on_conflict) ports_.on_conflict(std::move(conflict));
}

void PeerGate::OnRemoved() {
  if (stopping_.exchange(true)) return;
  proposer_.OnRemoved();
  const absl::Status status = apply::RemovedError();
  KVORUM_LOG(*ports_.logger, kWarn, "server error", {"error", status});
  KVORUM_LOG(*ports_.logger, kWarn, "data-dir used by this member must be removed");
  if (ports_.on_removed) {
    ports_.on_removed();
  } else {
    StopOnError(shared_, ports_, status);
  }
}

}  // namespace kvorum::member
