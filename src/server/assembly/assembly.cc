#include "server/assembly/assembly.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/file_state.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "consensus/replication/errors.h"
#include "consensus/replication/limits.h"
#include "consensus/wal/disk_space.h"
#include "node/health/summary.h"
#include "node/member/observation.h"
#include "node/member/writes.h"
#include "node/recovery/claims.h"
#include "operations/bootstrap/force_flag.h"
#include "store/apply/errors.h"
#include "store/settings/settings.h"

namespace kvorum::server {

using Cause = recovery::Repair::Cause;

namespace {

/// The leader writes the archive. Among voters that all run etcd, a shadow does.
bool LeadsArchive(const member::Member& member) {
  const auto is_kvorum_voter = [&member](const cluster::Member& other) {
    return other.id != member.id() && other.votes() && other.is_kvorum;
  };
  return member.status().is_leader ||
         (member.is_shadow() && std::ranges::none_of(member.cluster().members(), is_kvorum_voter));
}

}  // namespace

absl::Status Assembly::Open(const bootstrap::Options& bootstrap, bootstrap::Prepared prepared) {
  bootstrap_ = bootstrap;
  bootstrap_.calls = nullptr;  // valid only during the start
  record_ = prepared.record;
  bootstraps_alone_ = prepared.start.bootstrap_members.size() == 1;
  repair_ =
      std::make_unique<repair::SelfRepair>(options_.repair, &bootstrap_, prepared,
                                           repair::SelfRepair::Owner{owner_.on_fatal, owner_.on_corruption});
  platform_.Hold(std::move(prepared.lock));
  const bool forces = prepared.forces;
  absl::Status status = OpenParts(std::move(prepared));
  was_just_restored_.store(status.ok() && member_->history_id().is_pending());
  if (absl::IsDataLoss(status) && !forces) repair_->Report(Cause::kLog, status, /*can_stop=*/false);
  if (status == apply::RemovedError() && bootstrap.join && !forces) {
    KVORUM_RETURN_IF_ERROR(RecordRemoval());
    owner_.on_displaced(/*can_stop=*/false);
  }
  return status;
}

void Assembly::OnFatal(absl::Status status) {
  if (replication::IsConflict(status)) {
    status =
        Tagged(StatusTag::kConflict, absl::FailedPreconditionError(absl::StrCat(
                                         status.message(), ". This member has ",
                                         member::DescribeData(*member_), ". ", health::AdviceOnConflict())));
  }
  owner_.on_fatal(std::move(status));
}

void Assembly::OnCorruption(const absl::Status& corruption) {
  repair_->Report(replication::IsForgotten(corruption) ? Cause::kLog : Cause::kDatabase, corruption,
                  /*can_stop=*/false);
}

void Assembly::OnConflict(member::Conflict conflict) {
  has_met_conflict_.store(true);
  const cluster::Cluster& cluster = member_->cluster();
  const bool yields =
      conflict.leader_history &&
      recovery::MayYield(
          {.knows_membership = bootstraps_alone_ || member_->status().ready,
           .has_had_peers = cluster.members().size() > 1 || !cluster.removed().empty(),
           .has_served_restore = !member_->history_id().source.empty() && !was_just_restored_.load()}) &&
      recovery::YieldsTo(member_->history_id(), *conflict.leader_history);
  if (!yields) return maintenance_->conflicts().Note(std::move(conflict));
  // This write blocks the Raft thread, which must not acknowledge anything more.
  absl::Status status = record_->Update([&conflict](recovery::IdentityRecord& record) {
    record.yielded_to = conflict.other;
    record.yielded_to_url = conflict.url;
  });
  status.Update(Tagged(StatusTag::kConflict,
                       absl::FailedPreconditionError(bootstrap::DescribeYielding(conflict.other))));
  owner_.on_fatal(std::move(status));
}

void Assembly::OnForcedOut(MemberId forced, const std::string& url) {
  platform_.threads().background->Post([this, forced, url] {
    absl::Status status =
        record_->Update([&](recovery::IdentityRecord& record) { record.YieldToForced(forced, url); });
    if (status.ok() && bootstrap_.join) return owner_.on_displaced(/*can_stop=*/false);
    status.Update(Tagged(StatusTag::kForcedOut,
                         absl::FailedPreconditionError(bootstrap::DescribeForcedOut(record_->Get()))));
    owner_.on_fatal(std::move(status));
  });
}

void Assembly::OnServedBeside(uint64_t forced_history) {
  platform_.threads().background->Post([this, forced_history] {
    const absl::Status saved =
        record_->Update([&](recovery::IdentityRecord& record) { record.ServeBeside(forced_history); });
    if (saved.ok()) return;
    KVORUM_LOG(
        *owner_.logger, kError,
        "failed to record the history conflict; after a restart, this member may yield to the forced member",
        {"error", saved});
  });
}

absl::Status Assembly::RecordRemoval() {
  return record_->Update(
      [](recovery::IdentityRecord& record) { record.stage = recovery::IdentityRecord::Stage::kRemoved; });
}

void Assembly::OnRemoved() {
  if (removed_.exchange(true)) return;
  platform_.threads().background->Post([this] {
    const absl::Status recorded = RecordRemoval();
    if (!recorded.ok()) return owner_.on_fatal(recorded);
    bootstrap_.join ? owner_.on_displaced(/*can_stop=*/true) : owner_.on_removed();
  });
}

std::optional<maintenance::JoinHandshakes::Options> Assembly::HandshakeOptions(
    const bootstrap::Prepared& prepared) {
  if (!bootstrap_.join || !prepared.greeting) return std::nullopt;
  return maintenance::JoinHandshakes::Options{
      .own = *prepared.greeting,
      .addresses = [list = bootstrap_.join->list] { return list().all(); },
      .on_displaced =
          [this](bool is_removed) { is_removed ? OnRemoved() : owner_.on_displaced(/*can_stop=*/false); },
      .admits_local_programs = bootstrap_.join->admits_local_programs,
      .has_root_password = bootstrap_.join->has_root_password};
}

uint64_t Assembly::FreeWalBytes() const {
  if (!bootstrap_.free_bytes) return UINT64_MAX;
  if (const std::optional<uint64_t> own_disk = bootstrap_.free_log_bytes()) return *own_disk;
  const uint64_t bytes = bootstrap_.free_bytes();
  return bytes - std::min<uint64_t>(bytes, member_->health().Current().local.report.database_copy_bytes());
}

absl::Status Assembly::OpenParts(bootstrap::Prepared prepared) {
  const Platform::Threads threads = platform_.threads();
  member::Ports ports{.clock = &threads.raft->clock(),
                      .raft_executor = threads.raft,
                      .apply_executor = threads.apply,
                      .background_executor = threads.background,
                      .maintenance_executor = threads.maintenance,
                      .random = &platform_.raft_random(),
                      .logger = owner_.logger,
                      .metrics = owner_.metrics,
                      .stage_times = owner_.stage_times,
                      .on_fatal = std::bind_front(&Assembly::OnFatal, this),
                      .on_corruption = std::bind_front(&Assembly::OnCorruption, this),
                      .on_removed = [this] { OnRemoved(); },
                      .on_copy = [this](uint64_t index) { return repair_->RecordCopy(index); },
                      .on_conflict = std::bind_front(&Assembly::OnConflict, this)};
  const absl::StatusOr<backend::Backend*> backend = platform_.OpenBackend(
      prepared, {.on_corruption =
                     [this](const absl::Status& corruption) {
                       if (!IsPlanted(PlantedBug::kDamageUnreported))
                         repair_->Report(Cause::kDatabase, corruption, /*can_stop=*/true);
                     },
                 .on_failure =
                     [this](const absl::Status& error) {
                       absl::IsDataLoss(error) ? OnCorruption(error) : OnFatal(error);
                     }});
  if (CallsForRepair(backend.status()) && !prepared.forces)
    repair_->Report(Cause::kDatabase, backend.status(), /*can_stop=*/false);
  KVORUM_ASSIGN_OR_RETURN(ports.backend, backend);
  KVORUM_RETURN_IF_ERROR(bootstrap::Finish(bootstrap_, *ports.backend, prepared));
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<archive::Target> archive, platform_.OpenArchive());
  // With an archive, the archiver removes the segments, once the archive has them.
  ports.log = platform_.OpenLog(prepared, archive == nullptr ? options_.keep_segments : 0);
  ports.wal = {.env = &platform_.env(),
               .directory = prepared.layout.wal_dir,
               .executor = threads.background,
               .free_bytes = [this] { return FreeWalBytes(); }};
  ports.snapshots = platform_.OpenSnapshots(prepared);
  const Platform::Network network = platform_.OpenNetwork(prepared);
  ports.transport = network.transport;
  ports.calls = network.calls;
  OpenRecorder(prepared, std::move(archive), ports.backend);
  ports.history = recorder_.get();

  member::MemberOptions member_options = options_.member;
  member_options.profile.retention = options_.maintenance.retention.Encode();
  member_options.profile.has_force_flag = bootstrap_.force_new_cluster;
  if (bootstrap_.force_new_cluster && !prepared.forces) {
    std::vector<std::string>& ignored = member_options.profile.ignored_settings;
    ignored.insert(ignored.begin(), bootstrap::DescribeSpentFlag(platform_.env(), prepared.layout));
    KVORUM_LOG(*owner_.logger, kWarn, "ignoring " + ignored.front());
  }
  KVORUM_ASSIGN_OR_RETURN(
      member_, member::Member::Create(std::move(member_options), ports, std::move(prepared.start)));
  member_->notices().SetAncestors(record_->Get().ancestors);
  maintenance_ = std::make_unique<maintenance::Maintenance>(
      options_.maintenance,
      maintenance::Maintenance::Ports{
          .member = member_.get(),
          .executor = threads.maintenance,
          .calls = network.calls,
          .logger = owner_.logger,
          .on_serving = owner_.on_serving,
          .on_compact = owner_.on_compact,
          .on_polled = [this] { repair_->peer_memory().Update(); },
          .is_being_repaired = prepared.is_being_repaired,
          .metrics = owner_.metrics,
          .handshakes = HandshakeOptions(prepared),
          .entropy = bootstrap_.entropy,
          .revision_ages = record_->Get().revision_ages,
          .forced_starts = {.on_forced_out = std::bind_front(&Assembly::OnForcedOut, this),
                            .on_served_beside = std::bind_front(&Assembly::OnServedBeside, this),
                            .served_beside = record_->Get().served_beside},
          .on_fatal = owner_.on_fatal});
  KVORUM_RETURN_IF_ERROR(repair_->Watch({.member = member_.get(),
                                         .backend = ports.backend,
                                         .scheduler = &maintenance_->scheduler(),
                                         .executor = threads.maintenance,
                                         .background = threads.background,
                                         .env = &platform_.env(),
                                         .logger = owner_.logger,
                                         .metrics = owner_.metrics,
                                         .calls = network.calls}));
  if (bootstrap_.free_bytes) WatchFreeDisk();
  return absl::OkStatus();
}

void Assembly::WatchFreeDisk() {
  maintenance::Scheduler& scheduler = maintenance_->scheduler();
  const auto measure = [this] {
    const uint64_t bytes = bootstrap_.free_bytes();
    if (bytes > INT64_MAX) return;
    const std::string wal_dir = bootstrap::LayoutOf(bootstrap_.data_dir, bootstrap_.wal_dir).wal_dir;
    health::Disks disks{.free_bytes = static_cast<int64_t>(bytes),
                        .wal_growth_bytes = static_cast<int64_t>(
                            wal::RemainingGrowthBytes(platform_.env(), wal_dir, options_.keep_segments))};
    if (const std::optional<uint64_t> own_disk = bootstrap_.free_log_bytes()) {
      disks.wal_free_bytes = static_cast<int64_t>(std::min<uint64_t>(*own_disk, INT64_MAX));
      // A WAL at its full size still creates the next segment before it removes the oldest.
      disks.wal_growth_bytes = std::max<int64_t>(disks.wal_growth_bytes, wal::kSegmentSizeBytes);
    }
    member_->notices().SetDisks(disks);
  };
  measure();
  scheduler.Every(
      std::chrono::seconds(2),
      scheduler.Add(maintenance::Lane::kFreeDisk, [this, measure](maintenance::Scheduler::Done done) {
        platform_.threads().background->Post([measure, done = std::move(done)]() mutable {
          measure();
          done();
        });
      }));
}

void Assembly::OpenRecorder(const bootstrap::Prepared& prepared, std::unique_ptr<archive::Target> target,
                            const backend::Backend* backend) {
  Executor* const executor = platform_.threads().archive;
  recorder_ = std::make_unique<archive::Recorder>(&platform_.env(), prepared.layout.member_dir + "/moments",
                                                  owner_.logger, executor);
  if (target == nullptr) return;
  // A new location, or a restored cluster, starts a new archive.
  const int64_t place =
      int64_t{1} + Crc32c(0, cluster::IdText(prepared.start.cluster_id.value()) + options_.archive_place);
  const auto remembered = [this] { return member_->cluster().settings().Number(settings::kArchive); };
  archive::ArchiverOptions options{
      .cluster = prepared.start.cluster_id,
      .member = prepared.start.id,
      .may_lead = !options_.member.profile.is_replica,
      .place = options_.archive_place,
      .origin = prepared.origin,
      .wal_dir = prepared.layout.wal_dir,
      .keep_segments = options_.keep_segments,
      .waiting_bytes = DynamicLimit(
          [budget = options_.member.memory] { return replication::Limits(budget).archive_bytes; }),
      .base_interval = options_.archive_base_interval,
      .keep = options_.archive_keep,
      .keep_bytes = options_.archive_keep_bytes,
      .abandon_revision = bootstrap_.abandon_revision,
      .history = [this] { return member_->history_id(); },
      .codec =
          [this, backend] {
            return options_.archive_in_zstd || backend->compression().is_enabled() ? archive::Codec::kZstd
                                                                                   : archive::Codec::kDeflate;
          },
      .executor = executor,
      .clock = &executor->clock(),
      .env = &platform_.env(),
      .logger = owner_.logger,
      .metrics = owner_.metrics,
      .free_bytes = [this] { return FreeWalBytes(); },
      .is_leader = [this] { return LeadsArchive(*member_); },
      .is_alone =
          [this] {
            return member_->cluster().members().size() == 1 && member_->cluster().Find(member_->id());
          },
      .expects_archive = [place, remembered] { return remembered() == place; },
      .remember_archive =
          [this, place, remembered] {
            // If the members' locations differ, the leader's counts.
            if (remembered() == place || (remembered() != 0 && !member_->status().is_leader)) return;
            member_->writes().ProposeControl(settings::ChangeOf(settings::kArchive, {.number = place}),
                                             member::Leader::kAny, [](const apply::Result&) {});
          },
      .confirm =
          [this](auto done) {
            member_->reads().Confirm(MonotonicTime::max(),
                                     [this, done = std::move(done)](const absl::Status& status) mutable {
                                       done(status.ok() ? member_->applied_index() : 0);
                                     });
          },
      .copy_state = [this](auto done) { member_->database().CopyState(std::move(done)); }};
  recorder_->SetArchiver(std::make_unique<archive::Archiver>(std::move(options), std::move(target)));
}

void Assembly::Start(absl::AnyInvocable<void()> ready) {
  maintenance_->Start([this, ready = std::move(ready)]() mutable {
    if (was_just_restored_.load()) {
      platform_.threads().maintenance->PostAfter(5 * options_.member.election_timeout,
                                                 [this] { was_just_restored_.store(false); });
    }
    repair_->Start([this, ready = std::move(ready)]() mutable {
      if (recorder_->archiver() != nullptr) recorder_->archiver()->Start();
      ready();
    });
  });
}

void Assembly::StopServing(absl::AnyInvocable<void()> done) {
  maintenance_->Stop([this, done = std::move(done)]() mutable {
    repair_->peer_memory().Update();
    repair_->peer_memory().Flush();
    repair_->SaveEvidence();
    done();
  });
}

void Assembly::Stop(absl::AnyInvocable<void()> done) {
  auto stop = [this, done = std::move(done)]() mutable {
    member_->Stop([this, done = std::move(done)]() mutable {
      recorder_->Finish();
      done();
    });
  };
  removed() ? stop() : maintenance_->TransferLeadership(std::move(stop));
}

}  // namespace kvorum::server
