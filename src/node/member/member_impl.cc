#include "node/member/member_impl.h"

#include <utility>

#include "base/planted_bug.h"
#include "base/status.h"
#include "base/version.h"
#include "base/wire.h"
#include "consensus/raft/raft.h"
#include "consensus/replication/recent_entries.h"
#include "node/member/failure.h"
#include "node/member/observation.h"

namespace kvorum::member {
namespace {

constexpr std::chrono::seconds kRemovedDelay(1);
constexpr size_t kCatchUpRecords = 16'000;

int64_t MinTtlSeconds(const MemberOptions& options) {
  const int64_t ticks = options.election_timeout / options.heartbeat_interval;
  const std::chrono::nanoseconds min = 3 * ticks / 2 * options.heartbeat_interval;
  return std::chrono::ceil<std::chrono::seconds>(min).count();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Member>> Member::Create(MemberOptions options, const Ports& ports,
                                                       StartState start) {
  auto member = std::make_unique<MemberImpl>(std::move(options), ports, start.id, start.cluster_id);
  KVORUM_RETURN_IF_ERROR(member->Open(std::move(start)));
  return std::unique_ptr<Member>(std::move(member));
}

MemberImpl::MemberImpl(MemberOptions options, const Ports& ports, MemberId id, ClusterId cluster_id)
    : options_(std::move(options)),
      ports_(ports),
      shared_(std::make_shared<SharedState>()),
      metrics_(ports.metrics, id, shared_, apply::Quota::Effective(options_.quota_bytes)),
      observer_(&metrics_, ports.transport, &addresses_, HooksOfState()),
      state_(OptionsOfState(id, cluster_id), &observer_),
      health_({.executor = ports.maintenance_executor,
               .observe = [this] { return Observe(*this, ports_.transport, *ports_.clock); },
               .ask =
                   [this](cluster::Member peer, MonotonicTime deadline, auto done) {
                     peer.peer_urls = addresses_.Of(peer);
                     AskPeer(ports_.calls, peer, history_id(), deadline, std::move(done));
                   },
               .heartbeat_interval = options_.heartbeat_interval,
               .fetch_etcd_metrics =
                   [this](const cluster::Member& peer, MonotonicTime deadline, auto done) {
                     if (ports_.calls != nullptr)
                       ports_.calls->EtcdMetrics(peer.client_urls, peer.id, deadline, std::move(done));
                   }}),
      proposer_(options_, ports_, &state_, shared_.get(), &requests_, &metrics_,
                [this] { return v2_gate_.Check(); }) {
  observer_.Connect(&state_);
}

MemberImpl::~MemberImpl() = default;

apply::StateOptions MemberImpl::OptionsOfState(MemberId id, ClusterId cluster_id) {
  return {.local = id,
          .cluster = cluster_id,
          .max_learners = options_.max_learners,
          .is_shadow = options_.profile.is_shadow,
          .quota_bytes = options_.quota_bytes,
          .min_lease_ttl_seconds = MinTtlSeconds(options_),
          .lease_checkpoint_interval = options_.lease_checkpoint_interval,
          .auth_token_ttl = options_.auth_token_ttl,
          .budget = options_.memory,
          .memory = options_.memory_gauge,
          .backend = ports_.backend,
          .clock = ports_.clock,
          .v2_clock = &v2_clock_,
          .logger = ports_.logger,
          .metrics = ports_.metrics};
}

StateObserver::Hooks MemberImpl::HooksOfState() {
  return {
      .on_removed =
          [this] { ports_.apply_executor->PostAfter(kRemovedDelay, [this] { peer_gate_->OnRemoved(); }); },
      .on_cluster_change =
          [this] {
            OnClusterChange();
            // Open has to load the store first.
            if (quotas_ != nullptr) FollowQuotas();
          },
      .on_compaction = [this] { compactor_->Run(); },
      .on_digest_request =
          [this](uint64_t index) {
            // Nobody waits any longer for those that it meets while it catches up.
            if (ready_.load() && profile().is_data_trusted()) digests_.Take(index);
          },
      .on_v2_time =
          [this](const raft::Entry& entry, WallTime time) {
            if (!shared_->is_leader()) v2_clock_.Follow(entry, raft::Term(shared_->term.load()), time);
          },
      .on_quota_exceeded = [this] { RaiseNoSpace(); }};
}

StallMonitor::Ports MemberImpl::PortsOfStalls() {
  using Work = StallMonitor::Work;
  const auto work = [](std::optional<MonotonicTime> since) {
    return since ? Work(since->time_since_epoch().count()) : std::nullopt;
  };
  return {
      .executor = ports_.maintenance_executor,
      .log = [this, work] { return work(loop_->OldestWrite()); },
      .database = [this, work] { return work(ports_.backend->committing_since()); },
      .apply = ports_.apply_executor,
      // Building the index of a snapshot is one long task.
      .apply_progress = [this] { return shared_->installing.load() ? std::nullopt : Work(applied_index()); },
      .raft = ports_.raft_executor,
      .on_late_thread =
          [this] {
            requests_.AnswerOverdueClients();
            loop_->ExpireReads(ports_.clock->Now());
          },
      .logger = ports_.logger,
      .metrics = metrics_.registry()};
}

absl::Status MemberImpl::Open(StartState start) {
  KVORUM_CHECK(start.id != MemberId(0), "a member without an ID");
  KVORUM_CHECK(start.bootstrap_members.empty() ||
                   (start.log->LastIndex() == raft::Index(0) && start.min_log_end == raft::EntryId()),
               "a member with a past founds a cluster");
  {
    const absl::MutexLock lock(&mutex_);
    history_id_ = start.history;
  }
  shared_->is_restored.store(start.history.is_pending());
  if (ports_.transport != nullptr) ports_.transport->SetHistory(start.history);
  repair_ = start.repair;
  metrics_.ShowRepair(repair_);
  KVORUM_RETURN_IF_ERROR(state_.Open(*start.log));
  state_.store().watch_hub().SetBehindCallback(
      [this] { ports_.background_executor->Post([this] { CatchUpWatchers(); }); });
  quotas_ = std::make_unique<quotas::Enforcer>(&state_.store(), metrics_.registry());
  quota_monitor_ = std::make_unique<QuotaMonitor>(quotas_.get(), ports_.background_executor,
                                                  metrics_.registry(), ports_.logger);
  return OpenLoop(std::move(start));
}

absl::Status MemberImpl::OpenLoop(StartState start) {
  const backend::AppliedPosition applied = ports_.backend->applied();
  shared_->applied.store(applied.index);
  shared_->applied_term.store(applied.term);
  // Entries can be applied before the first write to an empty WAL has finished.
  ports_.backend->LogReaches(start.log->LastIndex().value());
  KVORUM_ASSIGN_OR_RETURN(
      replication::RecentEntries recent,
      replication::LoadRecentEntries(*start.log, raft::Index(applied.index),
                                     replication::Limits(options_.memory).applied_log_bytes));
  // The size of a log that is too long for memory is unknown, so a snapshot is due at once.
  const bool is_whole = recent.log->FirstIndex() == start.log->FirstIndex();
  const uint64_t since_snapshot = is_whole ? recent.applied_bytes : options_.snapshot_bytes;
  AddPeers(start);
  v2_clock_.BeginBehind(start.log->LastIndex());
  compactor_ = std::make_unique<Compactor>(&state_.store(), &state_.quota(), shared_.get(), options_, ports_);
  installer_ = std::make_unique<SnapshotInstaller>(
      SnapshotInstaller::Parts{
          .state = &state_, .compactor = compactor_.get(), .shared = shared_.get(), .metrics = &metrics_},
      ports_);
  apply_loop_ = std::make_unique<ApplyLoop>(ApplyLoop::Parts{.state = &state_,
                                                             .requests = &requests_,
                                                             .v2_gate = &v2_gate_,
                                                             .installer = installer_.get(),
                                                             .compactor = compactor_.get(),
                                                             .compression = &compression_,
                                                             .dictionaries = &dictionaries_,
                                                             .shared = shared_.get(),
                                                             .metrics = &metrics_,
                                                             .snapshot_index = start.log->FirstIndex() - 1,
                                                             .bytes_since_snapshot = since_snapshot,
                                                             .was_imported = start.was_imported,
                                                             .on_leading = [this] { OnLeading(); }},
                                            options_, ports_);

  replication::Core::Setup setup{.id = raft::NodeId(start.id.value()),
                                 .applied = raft::Index(applied.index),
                                 .min_log_end = start.min_log_end};
  if (applied.index > 0 && !IsPlanted(PlantedBug::kConfChangeForgotten)) {
    setup.conf_state = state_.conf_state();
  }
  for (const cluster::Member& founder : start.bootstrap_members) {
    setup.founders.push_back(
        {.id = raft::NodeId(founder.id.value()), .context = Bytes::Copy(cluster::ToJson(founder))});
  }
  const auto on_failure = [this](const absl::Status& error) { StopOnError(*shared_, ports_, error); };
  const auto on_claim = [this](const replication::LogClaim& claim, const raft::Message& message) {
    peer_gate_->OnClaim(claim, message);
  };
  KVORUM_ASSIGN_OR_RETURN(loop_, replication::RaftLoop::Create(setup, std::move(recent.log), options_,
                                                               {.executor = ports_.raft_executor,
                                                                .log = ports_.log,
                                                                .wal = ports_.wal,
                                                                .snapshots = ports_.snapshots,
                                                                .transport = ports_.transport,
                                                                .state_machine = apply_loop_.get(),
                                                                .waiters = &requests_,
                                                                .state = shared_.get(),
                                                                .random = ports_.random,
                                                                .logger = ports_.logger,
                                                                .metrics = metrics_.registry(),
                                                                .stage_times = ports_.stage_times,
                                                                .on_failure = on_failure,
                                                                .on_claim = on_claim}));
  apply_loop_->Connect(loop_.get());
  proposer_.Connect(loop_.get());
  reads_ = std::make_unique<ConfirmedReads>(&state_, loop_.get(), shared_.get(), &options_, ports_.clock);
  database_ =
      std::make_unique<LocalDatabase>(&state_, apply_loop_.get(), compactor_.get(), &metrics_, ports_);
  peer_gate_ = std::make_unique<PeerGate>(&state_, loop_.get(), &proposer_, shared_.get(),
                                          options_.election_timeout, start.heeds_acked_indexes, &ports_);
  lease_keeper_ = std::make_unique<LeaseKeeper>(&state_.lessor(), &proposer_, &metrics_, ports_,
                                                options_.election_timeout);
  changes_.Connect(loop_.get(), lease_keeper_.get());
  lease_requests_ =
      std::make_unique<LeaseRequests>(this, &state_.lessor(), [this] { lease_keeper_->Wake(); }, ports_);
  return absl::OkStatus();
}

void MemberImpl::AddPeers(const StartState& start) {
  if (ports_.transport == nullptr) return;
  for (const auto& members : {state_.cluster().members(), start.bootstrap_members, start.known_members}) {
    for (const cluster::Member& member : members) {
      if (member.id == id() || state_.cluster().IsRemoved(member.id)) continue;
      ports_.transport->AddPeer(raft::NodeId(member.id.value()), member.peer_urls);
    }
  }
}

void MemberImpl::LearnAddress(MemberId id, const std::vector<std::string>& peer_urls) {
  // The transport takes changes from the apply thread.
  ports_.apply_executor->Post([this, id, peer_urls] {
    const cluster::Member peer = state_.cluster().Find(id).value_or(cluster::Member{.id = id});
    if (state_.cluster().IsRemoved(id) || addresses_.Of(peer) == peer_urls) return;
    addresses_.Set(id, peer_urls);
    ports_.transport->AddPeer(raft::NodeId(id.value()), peer_urls);
    health_.OnChange();
  });
}

// ---- Life.

void MemberImpl::Start(absl::AnyInvocable<void()> ready) {
  const std::string version = state_.cluster().version();
  KVORUM_LOG(*ports_.logger, kInfo, "starting etcd server", LogField::Id("local-member-id", id().value()),
             {"local-server-version", kApiVersion}, LogField::Id("cluster-id", cluster_id().value()),
             {"cluster-version", version.empty() ? "to_be_decided" : version.substr(0, version.rfind('.'))});
  // Only the apply thread may change how the store tracks sizes.
  ports_.apply_executor->Post([this] { FollowQuotas(); });
  apply_loop_->Start();
  health_.Start();
  stalls_.Start();
  ports_.apply_executor->Post([this, ready = std::move(ready)]() mutable { Run(std::move(ready)); });
}

void MemberImpl::Run(absl::AnyInvocable<void()> ready) {
  if (stopped_.load()) return;
  dictionaries_.FollowUsers();
  if (profile().affects_cluster()) lease_keeper_->Start();
  v2_expirer_.Start();
  publisher_.Start([this, ready = std::move(ready)]() mutable {
    ready_.store(true, std::memory_order_release);
    OnClusterChange();
    if (ready) ready();
  });
  loop_->Start();
}

void MemberImpl::OnLeading() {
  health_.OnChange();
  // A shadow can neither revoke a lease nor cancel a countdown, and leads only briefly.
  if (profile().affects_cluster()) lease_keeper_->OnLeading();
}

void MemberImpl::OnClusterChange() {
  compression_.Follow(state_.cluster().settings());
  if (ready_.load(std::memory_order_acquire)) {
    const absl::MutexLock lock(&mutex_);
    const identity::HistoryId adopted = identity::Adopt(history_id_, state_.cluster().history());
    if (std::exchange(history_id_, adopted) != adopted) {
      KVORUM_LOG(*ports_.logger, kInfo, "recorded the history ID", {"history", identity::Describe(adopted)});
      shared_->is_restored.store(adopted.is_pending());
      if (ports_.transport != nullptr) ports_.transport->SetHistory(adopted);
    }
  }
  health_.OnChange();
}

void MemberImpl::FollowQuotas() {
  if (quotas_->Follow(state_.cluster().settings())) quota_monitor_->Restart();
}

identity::HistoryId MemberImpl::history_id() const {
  const absl::MutexLock lock(&mutex_);
  return history_id_;
}

void MemberImpl::Stop(absl::AnyInvocable<void()> done) {
  stopped_.store(true);
  health_.Stop();
  stalls_.Stop();
  quota_monitor_->Stop();
  peer_gate_->Stop();
  database_->Stop();
  lease_requests_->Stop();
  lease_keeper_->HandOver(options_.election_timeout / 2,
                          [this, done = std::move(done)]() mutable { StopParts(std::move(done)); });
}

void MemberImpl::StopParts(absl::AnyInvocable<void()> done) {
  loop_->Stop([this, done = std::move(done)]() mutable {
    apply_loop_->Stop([this, done = std::move(done)]() mutable {
      shared_->beside_etcd.hold.Stop();
      lease_keeper_->Stop();
      v2_expirer_.Stop();
      dictionaries_.Stop();
      changes_.Stop();
      publisher_.Stop();
      state_.lessor().Demote();
      done();
    });
  });
}

MemberStatus MemberImpl::status() const {
  MemberStatus status;
  status.leader = MemberId(shared_->leader.load(std::memory_order_acquire));
  const MonotonicTime lost = shared_->leader_lost_at.load(std::memory_order_acquire);
  status.is_electing = status.leader == MemberId(0) && lost != MonotonicTime() &&
                       ports_.clock->Now() < lost + options_.election_timeout;
  status.leader_since = shared_->leader_since.load(std::memory_order_acquire);
  status.term = shared_->term.load(std::memory_order_acquire);
  status.applied_index = shared_->applied.load(std::memory_order_acquire);
  status.applied_term = shared_->applied_term.load(std::memory_order_relaxed);
  status.committed_index = std::max(shared_->committed.load(std::memory_order_acquire), status.applied_index);
  status.raft_role = shared_->role.load(std::memory_order_acquire);
  status.is_leader = status.raft_role == raft::Role::kLeader;
  status.role = state_.cluster().local_role();
  status.is_in_quorum = status.role == cluster::Role::kVoter && shared_->FollowsWorkingLeader();
  status.started = started_;
  status.elected_at = shared_->elected_at.load(std::memory_order_acquire);
  status.ready = ready_.load(std::memory_order_acquire);
  status.vote = shared_->vote.load(std::memory_order_relaxed);
  return status;
}

void MemberImpl::SetBesideEtcd(bool is_beside_etcd) {
  const bool was_beside_etcd = shared_->beside_etcd.is_active.exchange(is_beside_etcd);
  if (is_beside_etcd && !was_beside_etcd) ports_.apply_executor->Post([this] { apply_loop_->Trace(); });
}

void MemberImpl::RequestSnapshot() {
  shared_->wants_snapshot.store(true);
  // A snapshot follows an entry; this one changes nothing.
  writes().ProposeControl({}, Leader::kAny, [](const apply::Result&) {});
}

Condition MemberImpl::condition() const {
  return {.log = {.last_term = shared_->last_term.load(std::memory_order_acquire),
                  .last_index = shared_->last_index.load(std::memory_order_acquire),
                  .acked_index = shared_->acked_index.load(std::memory_order_acquire),
                  .is_refilling = shared_->is_refilling.load(std::memory_order_acquire),
                  .membership_index = shared_->membership_index.load(std::memory_order_acquire)},
          .stall = stalls_.Current(),
          .repair = repair_,
          .is_defragmenting = database_->is_defragmenting(),
          .is_hashing = digests_.is_hashing(),
          .digests = digests_.Recent(),
          .integrity = shared_->integrity.load(),
          .key_count = state_.store().key_count()};
}

void MemberImpl::RaiseNoSpace() {
  // A member that is catching up may not know the cluster's quota yet.
  if (!ready_.load() || !profile().affects_cluster()) return state_.quota().RaiseEnded();
  KVORUM_LOG(*ports_.logger, kWarn, "database space exceeded", {"quota-bytes", state_.quota().limit_bytes()},
             {"database-bytes", ports_.backend->sizes().in_use_bytes},
             {"file-bytes", ports_.backend->sizes().file_bytes});
  std::string request;
  wire::AppendUint(request, 1, 1);  // ACTIVATE
  wire::AppendUint(request, 2, id().value());
  wire::AppendUint(request, 3, static_cast<uint64_t>(apply::AlarmType::kNoSpace));
  proposer_.ProposeOwn({apply::RequestKind::kAlarm, request}, Leader::kAny,
                       [this](apply::Result) { state_.quota().RaiseEnded(); });
}

void MemberImpl::CatchUpWatchers() {
  if (stopped_.load()) return;
  if (!state_.store().watch_hub().CatchUpStep(kCatchUpRecords)) return;
  ports_.background_executor->Post([this] { CatchUpWatchers(); });
}

}  // namespace kvorum::member
