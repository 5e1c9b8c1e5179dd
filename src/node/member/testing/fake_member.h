#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/thread_executor.h"
#include "node/member/member.h"
#include "node/member/observation.h"
#include "store/apply/entry_view.h"
#include "store/apply/quota.h"
#include "store/backend/memory_backend.h"
#include "store/lease/lessor.h"
#include "store/mvcc/store.h"
#include "store/quotas/enforcer.h"

namespace kvorum::member::testing {

/// A member without consensus, for tests of what stands in front of it: a real store and real leases over a
/// backend in memory, and answers that the test decides. Callbacks run on a thread of its own. Fields are set
/// before the server starts or between calls.
class FakeMember final : public Member, Writes, Leases, Membership, Database {
 public:
  /// `clock`: of the leases.
  explicit FakeMember(const Clock* clock = &SystemClock(), MemoryBudget budget = {}) {
    cluster_ = std::make_unique<cluster::Cluster>(id_, cluster_id_, backend_.get());
    cluster_->AddMember({.id = id_, .peer_urls = {"http://127.0.0.1:2380"}}, cluster::Cluster::Persist::kNo);
    cluster_->UpdateAttributes(id_, "m1", {"http://127.0.0.1:2379"}, cluster::Cluster::Persist::kNo);
    cluster_->SetVersion("3.7.0", cluster::Cluster::Persist::kNo);
    lessor_ = *lease::Lessor::Open({.backend = backend_.get(), .clock = clock});
    lessor_->Promote(std::chrono::nanoseconds(0));
    store_ = *mvcc::Store::Open({.backend = backend_.get(), .clock = &SystemClock(), .budget = budget});
    store_->watch_hub().SetBehindCallback([this] {
      background_.Post([this] {
        while (store_->watch_hub().CatchUpStep(1000)) {
        }
      });
    });
    reads_ = std::make_unique<FakeReads>(this);
    quotas_ = std::make_unique<quotas::Enforcer>(store_.get(), &quota_metrics_);
    state_ = {.leader = id_,
              .term = 2,
              .committed_index = 9,
              .applied_index = 8,
              .is_leader = true,
              .ready = true,
              .raft_role = raft::Role::kLeader};
  }
  ~FakeMember() override { StopThreads(); }
  void StopThreads() {
    executor_.Stop();
    background_.Stop();
  }

  // What the test decides.

  member::MemberOptions options_value;
  /// The result of a proposal; without it, one at the store's revision with an empty body.
  std::function<apply::Result(const apply::EntryView& entry)> on_propose;
  absl::Status read_status;     ///< of a read that is confirmed later
  bool confirm_at_once = true;  ///< else later, with read_status
  absl::Status quota_status;
  absl::Status v2_status;  ///< of v2 requests; with OK they are applied to a real store
  absl::Status defragment_status;
  absl::Status database_status;
  absl::Status compacted_status;
  std::function<absl::StatusOr<int64_t>(LeaseId id)> on_renew;
  std::vector<apply::Alarm> alarm_list;
  /// With an error the cluster is not changed; else a change is made at once.
  absl::Status change_status;
  std::function<absl::Status(MemberId to)> on_move_leader;
  std::function<absl::StatusOr<std::string>(DowngradeAction action, const std::string& target)> on_downgrade;

  void SetStatus(const member::MemberStatus& status) {
    absl::MutexLock lock(&mutex_);
    state_ = status;
  }
  /// One transaction of puts.
  void Put(const std::vector<std::pair<std::string, std::string>>& pairs) {
    absl::MutexLock lock(&writer_mutex_);
    auto txn = store_->Begin();
    for (const auto& [key, value] : pairs) txn->Put(key, value, LeaseId(0));
    txn->End();
  }
  void Delete(std::string_view key, std::string_view end = {}) {
    absl::MutexLock lock(&writer_mutex_);
    auto txn = store_->Begin();
    txn->DeleteRange({.key = key, .end = end});
    txn->End();
  }
  void Compact(int64_t revision) {
    absl::MutexLock lock(&writer_mutex_);
    KVORUM_CHECK(store_->StartCompaction(revision).ok());
    while (store_->CompactStep(1000)) {
    }
  }
  /// The encoded body of the last proposal.
  std::string last_proposal() const {
    absl::MutexLock lock(&mutex_);
    return last_proposal_;
  }
  lease::Lessor& mutable_lessor() { return *lessor_; }
  backend::Backend& backend() { return *backend_; }
  cluster::Cluster& mutable_cluster() { return *cluster_; }
  auth::Store& mutable_auth() { return auth_; }

  // member::Member

  void Start(absl::AnyInvocable<void()> ready) override { ready(); }
  void Stop(absl::AnyInvocable<void()> done) override { done(); }
  const member::MemberOptions& options() const override { return options_value; }
  Writes& writes() override { return *this; }
  Reads& reads() override { return *reads_; }
  Leases& leases() override { return *this; }
  Membership& membership() override { return *this; }
  Database& database() override { return *this; }
  health::HealthPoller& health() override { return health_; }
  health::NoticeBoard& notices() override { return notices_; }
  PeerReceiver& peers() override { std::abort(); }
  void SetAckedIndexes(replication::AckedIndexes::Map) override {}
  void SetOnlyVoterSince(raft::Index) override {}
  void SetIntegrity(health::Integrity) override {}
  void SetBesideEtcd(bool) override {}
  member::BesideEtcd& beside_etcd() override { return beside_etcd_; }
  void ProposeNoOps(size_t) override {}
  void RequestSnapshot() override {}
  void LearnAddress(MemberId, const std::vector<std::string>&) override {}
  identity::HistoryId history_id() const override { return {}; }
  replication::Confirmations::All confirmations(uint64_t) const override { return {}; }
  uint64_t applied_index() const override { return status().applied_index; }
  MemberId leader() const override { return status().leader; }
  member::Condition condition() const override {
    absl::MutexLock lock(&mutex_);
    return {.stall = stall_};
  }
  void GetRaftStatus(absl::AnyInvocable<void(absl::StatusOr<raft::Status>)> done) override {
    const MemberStatus now = status();
    raft::Status raft{.id = raft::NodeId(id_.value()),
                      .hard_state = {.term = raft::Term(now.term),
                                     .vote = raft::NodeId(now.vote),
                                     .commit = raft::Index(now.committed_index)},
                      .soft_state = {.lead = raft::NodeId(now.leader.value()), .role = now.raft_role},
                      .applied = raft::Index(now.applied_index)};
    done(std::move(raft));
  }
  void SetStall(health::Stall stall) {
    absl::MutexLock lock(&mutex_);
    stall_ = stall;
  }
  void StepDownFor(MemberId) override {}
  void Resign() override {}
  member::MemberStatus status() const override {
    absl::MutexLock lock(&mutex_);
    return state_;
  }
  apply::RequestId NextRequestId() override { return apply::RequestId(next_id_.fetch_add(1)); }
  void ProposeAll(std::span<Proposal> proposals) override {
    for (Proposal& proposal : proposals) proposal.is_v2 ? ApplyV2(proposal) : Answer(proposal);
  }
  void ProposeOwn(const apply::Request& request, Leader, apply::Done done) override {
    Propose(request, {}, MonotonicTime::max(), std::move(done));
  }
  void ProposeLegacyPut(std::string_view, std::string_view, apply::Done) override { std::abort(); }
  backend::Sizes sizes() const override { return backend_->sizes(); }
  int64_t compact_revision() const override { return store_->compact_revision(); }
  void MeasureSpace(bool, absl::AnyInvocable<void(absl::StatusOr<SpaceUse>)> done) override {
    done(SpaceUse());
  }
  int64_t growth_bytes() const override { return 0; }
  bool has_compressed_records() const override { return false; }
  bool HasOutlivedAlarm() const override { return false; }
  bool NeedsDefragmentation() const override { return false; }
  bool IsCompactedByKubernetes() const override { return false; }
  int64_t quota_bytes() const override { return apply::Quota::Effective(options_value.quota_bytes); }
  void SetQuota(int64_t, bool) override {}
  void LeaveQuotaToEtcd(bool) override {}
  int64_t Room(bool) const override { return 0; }
  std::optional<int64_t> held_revision() const override { return std::nullopt; }
  void ChangeAsLeader(raft::ConfChangeType, cluster::Member, uint64_t, MembersDone done) override {
    done(change_status);
  }
  absl::Status CheckQuota(int64_t) override { return quota_status; }
  void WaitCompacted(int64_t, absl::AnyInvocable<void(absl::Status)> done) override {
    executor_.Post([done = std::move(done), status = compacted_status]() mutable { done(status); });
  }
  const quotas::Enforcer& prefix_quotas() const override { return *quotas_; }
  quotas::Enforcer& mutable_prefix_quotas() { return *quotas_; }
  v2store::Store& v2_store() override { return v2_store_; }
  void Defragment(absl::AnyInvocable<void(absl::Status)> done) override {
    executor_.Post([done = std::move(done), status = defragment_status]() mutable { done(status); });
  }
  void HashKv(int64_t revision, absl::AnyInvocable<void(absl::StatusOr<mvcc::HashResult>)> done) override {
    executor_.Post([this, revision, done = std::move(done)]() mutable { done(store_->Hash(revision)); });
  }
  void Hash(absl::AnyInvocable<void(absl::StatusOr<uint32_t>)> done) override {
    executor_.Post([done = std::move(done)]() mutable { done(77); });
  }
  void Read(bool with_v2_keys, absl::AnyInvocable<void(absl::StatusOr<DatabaseView>)> done) override {
    executor_.Post([this, with_v2_keys, done = std::move(done)]() mutable {
      if (!database_status.ok()) return done(database_status);
      DatabaseView database{.view = backend().NewReadView(), .position = backend().applied()};
      if (with_v2_keys && v2_store_.HasUserKeys())
        database.v2_tree = Bytes::Copy(v2_store_.SaveView()->ToJson());
      done(std::move(database));
    });
  }
  void RenewAsLeader(std::vector<LeaseId> ids, Leases::Done<std::vector<int64_t>> done) override {
    std::vector<int64_t> ttls;
    for (const LeaseId id : ids) {
      const absl::StatusOr<int64_t> ttl = lessor_->Renew(id);
      ttls.push_back(ttl.ok() ? *ttl : (absl::IsNotFound(ttl.status()) ? kNotFound : kTryAgain));
    }
    done(std::move(ttls));
  }
  void RenewFor(Leases::Client, LeaseId id, Leases::Done<int64_t> done) override {
    if (!on_renew) return done(lessor_->Renew(id));
    executor_.Post([this, id, done = std::move(done)]() mutable { done(on_renew(id)); });
  }
  void TimeToLive(LeaseId id, bool with_keys,
                  absl::AnyInvocable<void(absl::StatusOr<lease::LeaseView>)> done) override {
    done(lessor_->Get(id, with_keys));
  }
  void List(MonotonicTime, absl::AnyInvocable<void(absl::StatusOr<std::vector<LeaseId>>)> done) override {
    done(lessor_->List());
  }
  absl::Status CheckAdd(const cluster::Member&) const override { return absl::OkStatus(); }
  absl::Status CheckRemove(MemberId) const override { return absl::OkStatus(); }
  void CheckPromotion(MemberId, absl::AnyInvocable<void(absl::Status)> done) override { done(change_status); }
  void Add(cluster::Member added, MonotonicTime, MembersDone done) override {
    added.id = cluster::MemberIdOf(added.peer_urls, "", 1);
    Change(std::move(done), [&] { cluster_->AddMember(added, cluster::Cluster::Persist::kNo); });
  }
  void Remove(MemberId id, MonotonicTime, MembersDone done) override {
    Change(std::move(done), [&] { cluster_->RemoveMember(id, cluster::Cluster::Persist::kNo); });
  }
  void Update(MemberId id, std::vector<std::string> peer_urls, MonotonicTime, MembersDone done) override {
    Change(std::move(done),
           [&] { cluster_->UpdatePeerUrls(id, std::move(peer_urls), cluster::Cluster::Persist::kNo); });
  }
  void Promote(MemberId id, MonotonicTime, MembersDone done) override {
    Change(std::move(done), [&] { cluster_->Promote(id, cluster::Cluster::Persist::kNo); });
  }
  void MoveLeader(MemberId to, MonotonicTime, absl::AnyInvocable<void(absl::Status)> done) override {
    const absl::Status status = on_move_leader ? on_move_leader(to) : absl::OkStatus();
    executor_.Post([done = std::move(done), status]() mutable { done(status); });
  }
  void ChangeDowngrade(DowngradeAction action, std::string target_version, MonotonicTime,
                       absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) override {
    absl::StatusOr<std::string> version = cluster_->version();
    if (on_downgrade) version = on_downgrade(action, target_version);
    executor_.Post([done = std::move(done), version = std::move(version)]() mutable { done(version); });
  }
  void CopyState(absl::AnyInvocable<void(member::StateCopy)>) override {}
  const member::History* history() const override { return nullptr; }
  const lease::Lessor& lessor() const override { return *lessor_; }
  const cluster::Cluster& cluster() const override { return *cluster_; }
  const auth::Store& auth() const override { return auth_; }
  auth::SimpleTokens& tokens() override { return tokens_; }
  std::vector<apply::Alarm> alarms() const override { return alarm_list; }

 private:
  void CheckReplication() override {}

  class FakeReads final : public Reads {
   public:
    explicit FakeReads(FakeMember* member)
        : Reads(member->store_.get(), &member->auth_, &member->options_value.read_limits), member_(*member) {}
    bool AreConfirmed() const override { return member_.confirm_at_once; }
    void Confirm(MonotonicTime, absl::AnyInvocable<void(absl::Status)> done) override {
      if (AreConfirmed()) return done(absl::OkStatus());
      member_.executor_.Post(
          [done = std::move(done), status = member_.read_status]() mutable { done(status); });
    }

   private:
    FakeMember& member_;
  };

  void Answer(Proposal& proposal) {
    const std::optional<apply::EntryView> view = apply::ParseEntry(proposal.entry.view());
    KVORUM_CHECK(view.has_value());
    apply::Result result = {.status = {}, .revision = store_->current_revision(), .term = 2, .body = {}};
    {
      absl::MutexLock lock(&mutex_);
      last_proposal_ = view->body;
    }
    if (on_propose) result = on_propose(*view);
    executor_.Post(
        [done = std::move(proposal.done), result = std::move(result)]() mutable { done(std::move(result)); });
  }
  void ApplyV2(Proposal& proposal) {
    executor_.Post([this, entry = std::move(proposal.entry), done = std::move(proposal.done)]() mutable {
      if (!v2_status.ok()) return done({.status = v2_status});
      done({.v2 = std::make_shared<apply::V2Applied>(
                apply::V2Applied{.result = v2_store_.Apply(v2store::ParseRequest(entry.view()).value()),
                                 .raft_index = 9,
                                 .raft_term = 2})});
    });
  }

  template <typename F>
  void Change(MembersDone done, F change) {
    if (change_status.ok()) change();
    absl::StatusOr<std::vector<cluster::Member>> result = cluster_->members();
    if (!change_status.ok()) result = change_status;
    executor_.Post(
        [done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); });
  }

  const MemberId id_{0xabc};
  const ClusterId cluster_id_{0xdef};
  std::atomic<uint64_t> next_id_{1};
  std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  std::unique_ptr<cluster::Cluster> cluster_;
  auth::Store auth_{backend_.get(), &NullLogger()};
  auth::SimpleTokens tokens_{&SystemClock(), auth::SimpleTokens::kDefaultTtl};
  std::unique_ptr<lease::Lessor> lessor_;
  std::unique_ptr<mvcc::Store> store_;
  std::unique_ptr<FakeReads> reads_;
  metrics::Registry quota_metrics_;
  std::unique_ptr<quotas::Enforcer> quotas_;
  v2store::Store v2_store_{&SystemClock()};
  absl::Mutex writer_mutex_;  // the store has one writer
  mutable absl::Mutex mutex_;
  member::MemberStatus state_ ABSL_GUARDED_BY(mutex_);
  health::Stall stall_ ABSL_GUARDED_BY(mutex_);
  std::string last_proposal_ ABSL_GUARDED_BY(mutex_);
  health::NoticeBoard notices_;
  member::BesideEtcd beside_etcd_;
  ThreadExecutor background_{"fake-catch-up"};
  ThreadExecutor executor_{"fake-member"};
  health::HealthPoller health_{
      {.executor = &executor_,
       .observe = [this] { return Observe(*this, nullptr, SystemClock()); },
       .ask = [](const cluster::Member& peer, MonotonicTime deadline,
                 auto done) { AskPeer(nullptr, peer, {}, deadline, std::move(done)); }}};
};

}  // namespace kvorum::member::testing
