#include "node/member/member_changes.h"

#include <algorithm>
#include <utility>

#include "base/planted_bug.h"
#include "base/status.h"
#include "node/health/risks.h"
#include "node/member/errors.h"

namespace kvorum::member {
namespace {

using raft::ConfChangeType;

constexpr std::chrono::milliseconds kRetryInterval(50);

raft::NodeId NodeOf(MemberId id) { return raft::NodeId(id.value()); }

/// A learner may vote when it has nine tenths of what the leader has.
absl::Status CheckReady(const raft::Status& status, MemberId id) {
  const auto learner = status.progress.find(NodeOf(id));
  const auto leader = status.progress.find(status.id);
  if (leader == status.progress.end()) return NotLeaderError();
  if (learner == status.progress.end()) return MemberNotFoundError();
  const auto has = static_cast<double>(learner->second.match.value());
  const auto all = static_cast<double>(leader->second.match.value());
  return has < all * 0.9 ? LearnerNotReadyError() : absl::OkStatus();
}

/// Whether removing `id` takes a vote from a cluster that runs itself. Others keep to etcd's checks.
bool TakesAVote(const health::ClusterHealth& health, MemberId id) {
  const health::MemberHealth* const member = health.Find(id);
  return health.runs_itself() && member != nullptr && member->votes();
}

}  // namespace

MonotonicTime MemberChanges::Bound(MonotonicTime deadline) const {
  return std::min(deadline, ports_.clock->Now() + options_.request_timeout());
}

void MemberChanges::Refuse(absl::Status status, Done done) {
  ports_.maintenance_executor->Post(
      [status = std::move(status), done = std::move(done)]() mutable { done(std::move(status)); });
}

apply::Done MemberChanges::WithMembers(Done done) const {
  return [this, done = std::move(done)](apply::Result result) mutable {
    if (!result.status.ok()) return done(std::move(result.status));
    done(cluster_->members());
  };
}

void MemberChanges::Propose(raft::ConfChange change, MonotonicTime deadline, Done done) {
  proposer_->ProposeConfChange(std::move(change), Bound(deadline), WithMembers(std::move(done)));
}

void MemberChanges::ChangeAsLeader(ConfChangeType type, cluster::Member member, uint64_t decided_at,
                                   Done done) {
  proposer_->ProposeDecision(type, std::move(member), decided_at, WithMembers(std::move(done)));
}

// ---- What would risk the quorum (docs/internals/etcd/apply.md, "Checks before a change").

absl::Status MemberChanges::CheckAdd(const cluster::Member& member) const {
  const health::ClusterHealth health = health_->Current();
  // A member that never starts would end all automatic steps.
  if (health.abilities_in_use.contains(cluster::kAutopilot)) {
    return absl::FailedPreconditionError(
        "autopilot manages this cluster's members: to add a member, start the new machine with the same "
        "--join");
  }
  if (!options_.strict_reconfig_check) return absl::OkStatus();
  const health::Risk risk = health::RiskOfAdding(health, member.role);
  if (risk == health::Risk::kTooFewStarted) {
    KVORUM_LOG(*ports_.logger, kWarn, "rejecting member add request; not enough healthy members",
               LogField::Id("local-member-id", cluster_->local().value()),
               {"requested-member-add-peer-urls", member.peer_urls},
               {"number-of-started-member", health::StartedVoters(health)},
               {"quorum", health::ClusterHealth::Majority(health.voters() + 1)});
    return TooFewStartedError();
  }
  if (risk == health::Risk::kTooFewConnected) {
    KVORUM_LOG(*ports_.logger, kWarn,
               "rejecting member add request; local member has not been connected to all peers, reconfigure "
               "breaks active quorum",
               LogField::Id("local-member-id", cluster_->local().value()),
               {"requested-member-add-peer-urls", member.peer_urls});
    return UnhealthyError();
  }
  return absl::OkStatus();
}

absl::Status MemberChanges::CheckRemove(MemberId id) const {
  if (!options_.strict_reconfig_check) return absl::OkStatus();
  const health::ClusterHealth health = health_->Current();
  const health::Risk risk = health::RiskOfRemoving(health, id);
  if (risk == health::Risk::kTooFewStarted) {
    KVORUM_LOG(*ports_.logger, kWarn, "rejecting member remove request; not enough healthy members",
               LogField::Id("local-member-id", cluster_->local().value()),
               LogField::Id("requested-member-remove-id", id.value()));
    return TooFewStartedError();
  }
  if (risk == health::Risk::kTooFewConnected) {
    KVORUM_LOG(*ports_.logger, kWarn,
               "rejecting member remove request; local member has not been connected to all peers, "
               "reconfigure breaks active quorum",
               LogField::Id("local-member-id", cluster_->local().value()),
               LogField::Id("requested-member-remove", id.value()),
               {"active-peers", health::ConnectedVoters(health)});
    return UnhealthyError();
  }
  return absl::OkStatus();
}

absl::Status MemberChanges::CheckPromote(MemberId id) const {
  const health::ClusterHealth health = health_->Current();
  if (const health::MemberHealth* one = health.Find(id); one != nullptr && one->profile().is_replica)
    return absl::FailedPreconditionError("membership: can only promote a learner member");
  if (!options_.strict_reconfig_check) return absl::OkStatus();
  if (health::RiskOfPromoting(health, id) == health::Risk::kNone) return absl::OkStatus();
  KVORUM_LOG(*ports_.logger, kWarn, "rejecting member promote request; not enough healthy members",
             LogField::Id("local-member-id", cluster_->local().value()),
             LogField::Id("requested-member-remove-id", id.value()));
  return TooFewStartedError();
}

// ---- The changes.

void MemberChanges::Add(cluster::Member member, MonotonicTime deadline, Done done) {
  if (absl::Status status = CheckAdd(member); !status.ok()) return Refuse(std::move(status), std::move(done));
  const auto now = ports_.clock->WallNow().time_since_epoch();
  const int64_t seconds = std::chrono::duration_cast<std::chrono::seconds>(now).count();
  std::sort(member.peer_urls.begin(), member.peer_urls.end());
  member.id = cluster::MemberIdOf(member.peer_urls, "", seconds);
  const auto type = member.votes() ? ConfChangeType::kAddNode : ConfChangeType::kAddLearnerNode;
  raft::ConfChange change{
      .type = type, .node_id = NodeOf(member.id), .context = Bytes::Copy(cluster::ToJson(member))};
  // A learner beyond --max-learners must stay out of the log: a restore does not know that flag, and would
  // apply the entry.
  if (absl::Status status = member.votes() ? absl::OkStatus() : cluster_->Validate(change); !status.ok())
    return Refuse(std::move(status), std::move(done));
  Propose(std::move(change), deadline, std::move(done));
}

void MemberChanges::Remove(MemberId id, MonotonicTime deadline, Done done) {
  if (absl::Status status = CheckRemove(id); !status.ok()) {
    return Refuse(std::move(status), std::move(done));
  }
  deadline = Bound(deadline);
  if (!TakesAVote(health_->Current(), id)) return RemoveAfterStandIn(id, deadline, std::move(done));
  // Anybody may have lost power since it was last heard.
  health_->Poll(2 * options_.election_timeout, std::nullopt,
                [this, id, deadline, done = std::move(done)]() mutable {
                  RemoveAfterStandIn(id, deadline, std::move(done));
                });
}

void MemberChanges::RemoveAfterStandIn(MemberId id, MonotonicTime deadline, Done done) {
  auto remove = [this, id, deadline](Done then) {
    const health::ClusterHealth health = health_->Current();
    if (options_.strict_reconfig_check && TakesAVote(health, id) && !health.MayRemove(*health.Find(id)) &&
        !IsPlanted(PlantedBug::kRemovalUnasked))
      return Refuse(UnhealthyError(), std::move(then));
    Propose({.type = ConfChangeType::kRemoveNode, .node_id = NodeOf(id)}, deadline,
            [id, then = std::move(then)](absl::StatusOr<std::vector<cluster::Member>> members) mutable {
              // A member may have heard of its own removal without applying it.
              if (members.ok())
                std::erase_if(*members, [id](const cluster::Member& one) { return one.id == id; });
              then(std::move(members));
            });
  };
  const std::optional<MemberId> standby = health::StandInFor(health_->Current(), id);
  if (!standby) return remove(std::move(done));
  Promote(
      *standby, deadline,
      [remove, done = std::move(done)](const absl::StatusOr<std::vector<cluster::Member>>& members) mutable {
        // The leader may know better than this member that it is no standby, or not ready.
        const bool is_refused =
            absl::IsFailedPrecondition(members.status()) || absl::IsNotFound(members.status());
        members.ok() || is_refused ? remove(std::move(done)) : done(members.status());
      });
}

void MemberChanges::Update(MemberId id, std::vector<std::string> peer_urls, MonotonicTime deadline,
                           Done done) {
  std::sort(peer_urls.begin(), peer_urls.end());
  const cluster::Member member{.id = id, .peer_urls = std::move(peer_urls)};
  Propose({.type = ConfChangeType::kUpdateNode,
           .node_id = NodeOf(id),
           .context = Bytes::Copy(cluster::ToJson(member))},
          deadline, std::move(done));
}

void MemberChanges::Promote(MemberId id, MonotonicTime deadline, Done done) {
  deadline = Bound(deadline);
  if (state_->is_leader()) return PromoteAsLeader(id, deadline, std::move(done));
  PromoteThroughLeader(id, deadline, std::move(done));
}

void MemberChanges::CheckPromotion(MemberId id, absl::AnyInvocable<void(absl::Status)> done) {
  loop_->GetStatus([this, id, done = std::move(done)](const auto& status) mutable {
    if (!status.ok()) return done(status.status());
    const absl::Status ready = CheckReady(*status, id);
    done(ready.ok() ? CheckPromote(id) : ready);
  });
}

MemberChanges::Done MemberChanges::Counted(Done done) {
  return [this, done = std::move(done)](absl::StatusOr<std::vector<cluster::Member>> members) mutable {
    if (members.ok()) {
      metrics_->learner_promote_successes.Add();
    } else {
      metrics_->learner_promote_failures.With({std::string(members.status().message())}).Add();
    }
    done(std::move(members));
  };
}

void MemberChanges::PromoteAsLeader(MemberId id, MonotonicTime deadline, Done done) {
  CheckPromotion(id, [this, id, deadline, done = std::move(done)](absl::Status status) mutable {
    if (status == NotLeaderError()) return PromoteThroughLeader(id, deadline, std::move(done));
    if (!status.ok()) return Refuse(std::move(status), Counted(std::move(done)));
    ProposePromotion(id, deadline, Counted(std::move(done)));
  });
}

void MemberChanges::ProposePromotion(MemberId id, MonotonicTime deadline, Done done) {
  const cluster::ChangeContext context{.member = {.id = id}, .is_promote = true};
  Propose({.type = ConfChangeType::kAddNode,
           .node_id = NodeOf(id),
           .context = Bytes::Copy(cluster::ToJson(context))},
          deadline, std::move(done));
}

void MemberChanges::PromoteThroughLeader(MemberId id, MonotonicTime deadline, Done done) {
  const auto again = [this, id, deadline](Done done_later) {
    ports_.apply_executor->Post([this, id, deadline, done_later = std::move(done_later)]() mutable {
      Later([this, id, deadline, done_later = std::move(done_later)]() mutable {
        if (stopped_) return done_later(StoppedError());
        Promote(id, deadline, std::move(done_later));
      });
    });
  };
  const MemberId leader(state_->leader.load(std::memory_order_acquire));
  if (ports_.clock->Now() >= deadline || ports_.calls == nullptr) {
    return Refuse(leader == MemberId(0) ? NoLeaderError() : TimeoutError(), std::move(done));
  }
  const std::optional<cluster::Member> member = cluster_->Find(leader);
  if (!member || member->peer_urls.empty() || leader == cluster_->local()) return again(std::move(done));
  ports_.calls->PromoteMember(member->peer_urls, id, deadline,
                              [this, id, deadline, again, done = std::move(done)](
                                  absl::StatusOr<std::vector<cluster::Member>> members) mutable {
                                // This member has seen the caller's credentials, the leader has not.
                                if (absl::IsUnauthenticated(members.status()))
                                  return ProposePromotion(id, deadline, Counted(std::move(done)));
                                // What the leader refuses is its answer; anything else is tried again,
                                // perhaps with another leader.
                                const absl::StatusCode code = members.status().code();
                                const bool final = members.ok() ||
                                                   code == absl::StatusCode::kFailedPrecondition ||
                                                   code == absl::StatusCode::kNotFound;
                                if (final) return done(std::move(members));
                                again(std::move(done));
                              });
}

// ---- Leadership.

void MemberChanges::MoveLeader(MemberId to, MonotonicTime deadline,
                               absl::AnyInvocable<void(absl::Status)> done) {
  lease_keeper_->HandOver(options_.election_timeout / 2,
                          [this, to, deadline, done = std::move(done)]() mutable {
                            TransferLeadership(to, deadline, std::move(done));
                          });
}

void MemberChanges::TransferLeadership(MemberId to, MonotonicTime deadline,
                                       absl::AnyInvocable<void(absl::Status)> done) {
  const std::optional<cluster::Member> member = cluster_->Find(to);
  absl::Status status;
  if (!state_->is_leader()) {
    status = NotLeaderError();
  } else if (!member || member->role == cluster::Role::kLearner) {
    status = BadTransfereeError();
  } else {
    KVORUM_LOG(*ports_.logger, kInfo, "leadership transfer starting",
               LogField::Id("local-member-id", cluster_->local().value()),
               LogField::Id("current-leader-member-id", cluster_->local().value()),
               LogField::Id("transferee-member-id", to.value()));
    if (!loop_->TransferLeadership(NodeOf(to))) status = StoppedError();
  }
  ports_.apply_executor->Post(
      [this, status = std::move(status), to, deadline = Bound(deadline), done = std::move(done)]() mutable {
        if (!status.ok()) return done(std::move(status));
        AwaitLeader(to, deadline, std::move(done));
      });
}

void MemberChanges::AwaitLeader(MemberId to, MonotonicTime deadline,
                                absl::AnyInvocable<void(absl::Status)> done) {
  if (state_->leader.load(std::memory_order_acquire) == to.value()) {
    KVORUM_LOG(*ports_.logger, kInfo, "leadership transfer finished",
               LogField::Id("local-member-id", cluster_->local().value()),
               LogField::Id("new-leader-member-id", to.value()));
    return done(absl::OkStatus());
  }
  if (stopped_) return done(StoppedError());
  if (ports_.clock->Now() >= deadline) return done(TransferTimeoutError());
  Later(
      [this, to, deadline, done = std::move(done)]() mutable { AwaitLeader(to, deadline, std::move(done)); });
}

void MemberChanges::Later(absl::AnyInvocable<void()> again) {
  if (stopped_) return again();
  if (later_.empty()) timer_ = ports_.apply_executor->PostAfter(kRetryInterval, [this] { OnTimer(); });
  later_.push_back(std::move(again));
}

void MemberChanges::OnTimer() {
  for (auto& again : std::exchange(later_, {})) again();
}

void MemberChanges::Stop() {
  stopped_ = true;
  ports_.apply_executor->CancelTimer(timer_);
  OnTimer();
}

}  // namespace kvorum::member
