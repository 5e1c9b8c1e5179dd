#pragma once

#include <string>
#include <vector>

#include "consensus/replication/raft_loop.h"
#include "node/member/downgrades.h"
#include "node/member/lease_keeper.h"
#include "node/member/membership.h"
#include "node/member/metrics.h"
#include "node/member/proposer.h"
#include "node/member/shared_state.h"
#include "store/cluster/cluster.h"

namespace kvorum::member {

/// Changes of the membership that clients ask for: checked against what would risk the quorum, proposed as
/// conf changes, answered when applied (docs/internals/etcd/apply.md, "Membership changes";
/// docs/internals/etcd/v3-api.md, "Members"). Thread-safe.
class MemberChanges final : public Membership {
 public:
  using Done = MembersDone;
  MemberChanges(const cluster::Cluster* cluster, health::HealthPoller* health, Proposer* proposer,
                Downgrades* downgrades, const SharedState* state, Metrics* metrics,
                const MemberOptions& options, const Ports& ports)
      : cluster_(cluster),
        health_(health),
        proposer_(proposer),
        downgrades_(downgrades),
        state_(state),
        metrics_(metrics),
        options_(options),
        ports_(ports) {}
  void Connect(replication::RaftLoop* loop, LeaseKeeper* lease_keeper) {
    loop_ = loop;
    lease_keeper_ = lease_keeper;
  }
  /// Fails those who wait for a leader. On the apply executor.
  void Stop();

  void Add(cluster::Member member, MonotonicTime deadline, Done done) override;
  void Remove(MemberId id, MonotonicTime deadline, Done done) override;
  void Update(MemberId id, std::vector<std::string> peer_urls, MonotonicTime deadline, Done done) override;
  void Promote(MemberId id, MonotonicTime deadline, Done done) override;
  void ChangeAsLeader(raft::ConfChangeType type, cluster::Member member, uint64_t decided_at,
                      Done done) override;
  absl::Status CheckAdd(const cluster::Member& member) const override;
  absl::Status CheckRemove(MemberId id) const override;
  void CheckPromotion(MemberId id, absl::AnyInvocable<void(absl::Status)> done) override;
  void MoveLeader(MemberId to, MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) override;
  void StepDownFor(MemberId to) override { loop_->TransferLeadership(raft::NodeId(to.value())); }
  void Resign() override { loop_->Resign(); }
  void ChangeDowngrade(DowngradeAction action, std::string target_version, MonotonicTime deadline,
                       Downgrades::Done done) override {
    downgrades_->Change(action, std::move(target_version), deadline, std::move(done));
  }

 private:
  MonotonicTime Bound(MonotonicTime deadline) const;
  void Propose(raft::ConfChange change, MonotonicTime deadline, Done done);
  apply::Done WithMembers(Done done) const;
  void Refuse(absl::Status status, Done done);

  absl::Status CheckPromote(MemberId id) const;

  void ProposePromotion(MemberId id, MonotonicTime deadline, Done done);
  /// A standby takes its vote first, if one is fit for that.
  void RemoveAfterStandIn(MemberId id, MonotonicTime deadline, Done done);
  void PromoteAsLeader(MemberId id, MonotonicTime deadline, Done done);
  Done Counted(Done done);
  void PromoteThroughLeader(MemberId id, MonotonicTime deadline, Done done);
  void TransferLeadership(MemberId to, MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done);
  void AwaitLeader(MemberId to, MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done);
  /// Calls `again` after a little while, or at a stop. On the apply executor.
  void Later(absl::AnyInvocable<void()> again);
  void OnTimer();

  const cluster::Cluster* const cluster_;
  health::HealthPoller* const health_;
  Proposer* const proposer_;
  Downgrades* const downgrades_;
  const SharedState* const state_;
  Metrics* const metrics_;
  const MemberOptions options_;
  const Ports ports_;
  replication::RaftLoop* loop_ = nullptr;
  LeaseKeeper* lease_keeper_ = nullptr;

  // Owned by the apply executor.
  bool stopped_ = false;
  Executor::TimerId timer_ = 0;
  std::vector<absl::AnyInvocable<void()>> later_;  // the timer runs while there are any
};

}  // namespace kvorum::member
