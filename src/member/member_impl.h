#pragma once

#include <memory>
#include <string>
#include <vector>

#include "apply/state.h"
#include "member/ability_keeper.h"
#include "member/apply_loop.h"
#include "member/compactor.h"
#include "member/corruption_checker.h"
#include "member/downgrades.h"
#include "member/lease_keeper.h"
#include "member/lease_requests.h"
#include "member/member.h"
#include "member/member_changes.h"
#include "member/metrics.h"
#include "member/pending_requests.h"
#include "member/proposer.h"
#include "member/publisher.h"
#include "member/shared_state.h"
#include "member/snapshot_installer.h"
#include "member/state_observer.h"
#include "member/v2_clock.h"
#include "member/v2_expirer.h"
#include "member/v2_gate.h"
#include "member/version_keeper.h"
#include "replication/raft_loop.h"

namespace kvorum::member {

/// The parts of a member, put together.
class MemberImpl final : public Member {
 public:
  MemberImpl(MemberOptions options, const Ports& ports, MemberId id, ClusterId cluster_id);
  absl::Status Open(StartState start);
  ~MemberImpl() override;

  void Start(absl::AnyInvocable<void()> ready) override;
  void Stop(absl::AnyInvocable<void()> done) override;

  const MemberOptions& options() const override { return options_; }
  MemberId id() const override { return state_.cluster().local(); }
  ClusterId cluster_id() const override { return state_.cluster().id(); }
  MemberStatus status() const override;
  uint64_t applied_index() const override { return shared_->applied.load(std::memory_order_acquire); }

  apply::RequestId NextRequestId() override { return proposer_.NextId(); }
  void ProposeAll(std::span<Proposal> proposals) override { proposer_.Propose(proposals); }
  void AwaitOverdue(apply::RequestId id, std::chrono::nanoseconds patience, apply::Done done) override;
  bool ConfirmRead(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)>* done) override;
  absl::Status CheckQuota(int64_t cost_bytes) override;
  void WaitCompacted(int64_t revision, absl::AnyInvocable<void(absl::Status)> done) override;
  v2store::Store& v2_store() override { return state_.v2().store(); }
  void Defragment(absl::AnyInvocable<void(absl::Status)> done) override;
  void HashKv(int64_t revision, absl::AnyInvocable<void(absl::StatusOr<mvcc::HashResult>)> done) override;
  void HashDatabase(absl::AnyInvocable<void(absl::StatusOr<uint32_t>)> done) override;
  void ReadDatabase(absl::AnyInvocable<void(absl::StatusOr<DatabaseView>)> done) override;
  void CopyState(absl::AnyInvocable<void(StateCopy)> done) override { apply_loop_->Copy(std::move(done)); }
  void RenewLease(LeaseId id, absl::AnyInvocable<void(absl::StatusOr<int64_t>)> done) override {
    lease_requests_->Renew(id, std::move(done));
  }
  void LeaseTimeToLive(LeaseId id, bool with_keys,
                       absl::AnyInvocable<void(absl::StatusOr<lease::LeaseView>)> done) override {
    lease_requests_->TimeToLive(id, with_keys, std::move(done));
  }
  void ListLeases(MonotonicTime deadline,
                  absl::AnyInvocable<void(absl::StatusOr<std::vector<LeaseId>>)> done) override {
    lease_requests_->List(deadline, std::move(done));
  }
  void Receive(raft::Message message) override;
  void ReceiveSnapshot(raft::Message message, absl::AnyInvocable<void(absl::Status)> done) override;
  void ReportUnreachable(raft::NodeId id) override { loop_->ReportUnreachable(id); }
  void ReportGone(raft::NodeId id) override { loop_->ReportGone(id); }
  void ReportSnapshot(raft::NodeId id, bool finished) override { loop_->ReportSnapshot(id, finished); }
  void OnRefused(const Refusal& refusal) override;
  absl::Status CheckAdd(const cluster::Member& member) const override { return changes_.CheckAdd(member); }
  absl::Status CheckRemove(MemberId id) const override { return changes_.CheckRemove(id); }
  void AddMember(cluster::Member member, MonotonicTime deadline, MembersDone done) override {
    changes_.Add(std::move(member), deadline, std::move(done));
  }
  void RemoveMember(MemberId id, MonotonicTime deadline, MembersDone done) override {
    changes_.Remove(id, deadline, std::move(done));
  }
  void UpdateMember(MemberId id, std::vector<std::string> peer_urls, MonotonicTime deadline,
                    MembersDone done) override {
    changes_.Update(id, std::move(peer_urls), deadline, std::move(done));
  }
  void PromoteMember(MemberId id, MonotonicTime deadline, MembersDone done) override {
    changes_.Promote(id, deadline, std::move(done));
  }
  void CheckPromotion(MemberId id, absl::AnyInvocable<void(absl::Status)> done) override {
    changes_.CheckPromotion(id, std::move(done));
  }
  void MoveLeader(MemberId to, MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) override;
  void ChangeDowngrade(DowngradeAction action, std::string target_version, MonotonicTime deadline,
                       absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) override {
    downgrades_.Change(action, std::move(target_version), deadline, std::move(done));
  }

  const History* history() const override { return ports_.history; }
  const lease::Lessor& lessor() const override { return state_.lessor(); }
  const cluster::Cluster& cluster() const override { return state_.cluster(); }
  const auth::Store& auth() const override { return state_.auth(); }
  auth::SimpleTokens& tokens() override { return state_.tokens(); }
  backend::Backend& backend() override { return *ports_.backend; }
  std::vector<apply::Alarm> alarms() const override { return state_.alarms().List(apply::AlarmType::kNone); }

 private:
  mvcc::Store& store() override { return state_.store(); }
  void CheckReplication() override { loop_->CheckInvariants(); }

  apply::StateOptions OptionsOfState(MemberId id, ClusterId cluster_id);
  StateObserver::Hooks HooksOfState();
  absl::Status OpenLoop(StartState start);
  void AddPeers(const StartState& start);
  bool IsFromRemoved(const raft::Message& message) const;
  void Run(absl::AnyInvocable<void()> ready);
  void StopParts(absl::AnyInvocable<void()> done);
  void OnLeading();
  void OnRemoved();
  void CatchUpWatchers();
  void RaiseNoSpace();

  // Constant after construction.
  const MemberOptions options_;
  const Ports ports_;
  const std::shared_ptr<SharedState> shared_;  // with the metrics registry

  Metrics metrics_;
  V2Clock v2_clock_{ports_.clock};
  StateObserver observer_;
  apply::State state_;
  V2Gate v2_gate_{&state_.cluster(), ports_};
  PendingRequests requests_{options_, ports_, shared_.get(), &state_.cluster(), &metrics_};
  Proposer proposer_;
  V2Expirer v2_expirer_{&state_.v2().store(), &v2_clock_, &v2_gate_, &proposer_, shared_.get(), ports_};
  MemberChanges changes_{&state_.cluster(), &proposer_, shared_.get(), &metrics_, options_, ports_};
  Downgrades downgrades_{this, ports_};
  Publisher publisher_{&state_.cluster(), &proposer_, options_, ports_};
  CorruptionChecker corruption_checker_{this, &state_, &proposer_, options_, ports_};
  AbilityKeeper ability_keeper_{&state_.cluster(), &proposer_, shared_.get()};
  VersionKeeper version_keeper_{&state_.cluster(), &proposer_, &ability_keeper_,
                                shared_.get(),     options_,   ports_};
  std::unique_ptr<Compactor> compactor_;
  std::unique_ptr<SnapshotInstaller> installer_;
  std::unique_ptr<ApplyLoop> apply_loop_;
  std::unique_ptr<replication::RaftLoop> loop_;
  std::unique_ptr<LeaseKeeper> lease_keeper_;
  std::unique_ptr<LeaseRequests> lease_requests_;

  std::atomic<bool> ready_{false};
  std::atomic<bool> stopped_{false};
  std::atomic<bool> removed_{false};
};

}  // namespace kvorum::member
