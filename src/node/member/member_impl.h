#pragma once

#include <memory>
#include <string>
#include <vector>

#include "consensus/replication/raft_loop.h"
#include "node/member/apply_loop.h"
#include "node/member/compactor.h"
#include "node/member/confirmed_reads.h"
#include "node/member/digests.h"
#include "node/member/downgrades.h"
#include "node/member/lease_keeper.h"
#include "node/member/lease_requests.h"
#include "node/member/local_database.h"
#include "node/member/member.h"
#include "node/member/member_changes.h"
#include "node/member/metrics.h"
#include "node/member/peer_gate.h"
#include "node/member/pending_requests.h"
#include "node/member/proposer.h"
#include "node/member/publisher.h"
#include "node/member/quota_monitor.h"
#include "node/member/shared_state.h"
#include "node/member/snapshot_installer.h"
#include "node/member/stall_monitor.h"
#include "node/member/state_observer.h"
#include "node/member/v2_clock.h"
#include "node/member/v2_expirer.h"
#include "node/member/v2_gate.h"
#include "store/apply/state.h"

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
  MemberStatus status() const override;
  Condition condition() const override;
  void GetRaftStatus(absl::AnyInvocable<void(absl::StatusOr<raft::Status>)> done) override {
    loop_->GetStatus(std::move(done));
  }
  replication::Confirmations::All confirmations(uint64_t term) const override {
    return loop_->confirmations().Current(raft::Term(term));
  }
  void SetAckedIndexes(replication::AckedIndexes::Map acked) override {
    loop_->SetAckedIndexes(std::move(acked));
  }
  void SetOnlyVoterSince(raft::Index index) override { loop_->SetOnlyVoterSince(index); }
  void SetIntegrity(health::Integrity integrity) override { shared_->integrity.store(integrity); }
  void SetBesideEtcd(bool is_beside_etcd) override;
  BesideEtcd& beside_etcd() override { return shared_->beside_etcd; }
  void RequestSnapshot() override;
  void LearnAddress(MemberId id, const std::vector<std::string>& peer_urls) override;
  identity::HistoryId history_id() const override;
  MemberId leader() const override { return MemberId(shared_->leader.load(std::memory_order_acquire)); }
  uint64_t applied_index() const override { return shared_->applied.load(std::memory_order_acquire); }

  Writes& writes() override { return proposer_; }
  Reads& reads() override { return *reads_; }
  Leases& leases() override { return *lease_requests_; }
  Membership& membership() override { return changes_; }
  Database& database() override { return *database_; }
  health::HealthPoller& health() override { return health_; }
  health::NoticeBoard& notices() override { return notices_; }
  PeerReceiver& peers() override { return *peer_gate_; }

  v2store::Store& v2_store() override { return state_.v2().store(); }
  const History* history() const override { return ports_.history; }
  const quotas::Enforcer& prefix_quotas() const override { return *quotas_; }
  const lease::Lessor& lessor() const override { return state_.lessor(); }
  const cluster::Cluster& cluster() const override { return state_.cluster(); }
  const auth::Store& auth() const override { return state_.auth(); }
  auth::SimpleTokens& tokens() override { return state_.tokens(); }
  std::vector<apply::Alarm> alarms() const override { return state_.alarms().List(apply::AlarmType::kNone); }

 private:
  void CheckReplication() override { loop_->CheckInvariants(); }

  apply::StateOptions OptionsOfState(MemberId id, ClusterId cluster_id);
  StateObserver::Hooks HooksOfState();
  absl::Status OpenLoop(StartState start);
  StallMonitor::Ports PortsOfStalls();
  void AddPeers(const StartState& start);
  void Run(absl::AnyInvocable<void()> ready);
  void StopParts(absl::AnyInvocable<void()> done);
  void OnLeading();
  void OnClusterChange();
  void FollowQuotas();
  void CatchUpWatchers();
  void RaiseNoSpace();

  // Constant after construction.
  const MemberOptions options_;
  const Ports ports_;
  const WallTime started_ = ports_.clock->WallNow();
  const std::shared_ptr<SharedState> shared_;  // with the metrics registry

  Metrics metrics_;
  V2Clock v2_clock_{ports_.clock};
  AddressBook addresses_;
  CompressionSwitch compression_{&ports_, options_.allows_compression};
  StateObserver observer_;
  apply::State state_;
  DictionaryGuard dictionaries_{&state_, &ports_, metrics_.registry()};
  health::NoticeBoard notices_;
  health::HealthPoller health_;
  V2Gate v2_gate_{&state_.cluster(), &health_};
  PendingRequests requests_{options_, ports_, shared_.get(), &health_, &metrics_};
  Proposer proposer_;
  V2Expirer v2_expirer_{&state_.v2().store(), &v2_clock_, &v2_gate_, &proposer_, shared_.get(), ports_};
  Downgrades downgrades_{this, ports_};
  MemberChanges changes_{&state_.cluster(), &health_,  &proposer_, &downgrades_,
                         shared_.get(),     &metrics_, options_,   ports_};
  Publisher publisher_{&state_.cluster(), &health_, &proposer_, options_, ports_};
  StallMonitor stalls_{options_, PortsOfStalls()};
  Digests digests_{&state_, ports_};
  health::Repair repair_;  // constant after Open
  std::unique_ptr<quotas::Enforcer> quotas_;
  std::unique_ptr<QuotaMonitor> quota_monitor_;
  std::unique_ptr<Compactor> compactor_;
  std::unique_ptr<SnapshotInstaller> installer_;
  std::unique_ptr<ApplyLoop> apply_loop_;
  std::unique_ptr<replication::RaftLoop> loop_;
  std::unique_ptr<ConfirmedReads> reads_;
  std::unique_ptr<LocalDatabase> database_;
  std::unique_ptr<PeerGate> peer_gate_;
  std::unique_ptr<LeaseKeeper> lease_keeper_;
  std::unique_ptr<LeaseRequests> lease_requests_;

  std::atomic<bool> ready_{false};
  std::atomic<bool> stopped_{false};
  mutable absl::Mutex mutex_;
  identity::HistoryId history_id_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
