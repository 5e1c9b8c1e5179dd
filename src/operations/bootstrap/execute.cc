#include "operations/bootstrap/execute.h"

#include <algorithm>
#include <utility>

#include "base/file_state.h"
#include "base/status.h"
#include "consensus/replication/errors.h"
#include "consensus/snap/snapshotter.h"
#include "consensus/wal/stored_log.h"
#include "fmt/format.h"
#include "operations/bootstrap/etcd_start.h"
#include "operations/bootstrap/force_flag.h"
#include "operations/bootstrap/force_new_cluster.h"
#include "operations/bootstrap/identify.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/import.h"

namespace kvorum::bootstrap {
namespace {

using raft::Index;

/// Only etcd records a snapshot in the WAL without writing the file. A single member needs the file only for
/// the keys of the v2 API.
absl::Status CheckMayLackFile(const Options& options, const Layout& layout, const std::optional<Peers>& peers,
                              const wal::SnapshotRecord& snapshot, const absl::Status& read) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names,
                          options.wal.env->ListDirectory(layout.snap_dir));
  const bool is_alone = snapshot.conf_state->voters.size() <= 1 && !(peers && peers->has_voter());
  const bool is_needed = peers && (!is_alone || peers->has_v2_keys);
  const auto has = [&names](std::string_view name) { return std::ranges::contains(names, name); };
  const std::string name = snap::FileName(snapshot.term, snapshot.index);
  if (peers && is_alone && (!is_needed || options.force_new_cluster)) return absl::OkStatus();
  const std::string_view advice =
      is_alone ? " (--force-new-cluster starts the member without the v2 keys that were in this file)" : "";
  if (Classify(read) == FileState::kCorrupt)
    return absl::DataLossError(fmt::format("{}{}", read, peers ? advice : ""));
  if (has(name + ".broken")) {
    return absl::DataLossError(
        fmt::format("the snapshot file {}/{}.broken is corrupt, and there is no older snapshot file",
                    layout.snap_dir, name));
  }
  if (!is_needed || options.force_new_cluster || has(snap::kEtcdDatabaseName) ||
      has(snap::kImportedDatabaseName))
    return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("the snapshot file {}/{} is missing{}", layout.snap_dir, name, advice));
}

/// The newest snapshot from which the WAL can be replayed, and the WAL record that refers to that snapshot.
struct ReplayStart {
  wal::SnapshotRecord record;
  raft::Snapshot snapshot;
};
absl::StatusOr<ReplayStart> FindSnapshot(const Options& options, const Layout& layout,
                                         const std::optional<Peers>& peers) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<wal::SnapshotRecord> records,
                          wal::ValidSnapshots(layout.wal_dir, options.wal));
  std::vector<snap::Snapshotter::Position> recorded;
  for (const wal::SnapshotRecord& record : records) recorded.push_back({record.term, record.index});

  snap::Snapshotter files(options.wal.env, layout.snap_dir, options.wal.logger, options.wal.metrics);
  absl::StatusOr<raft::Snapshot> snapshot = files.LoadNewest(recorded);
  ReplayStart from;
  if (snapshot.ok()) {
    from.record = {.index = snapshot->metadata.index, .term = snapshot->metadata.term};
    from.snapshot = *std::move(snapshot);
    return from;
  }
  const FileState state = Classify(snapshot.status());
  if (state != FileState::kAbsent && state != FileState::kCorrupt) return snapshot.status();
  const auto newest = std::ranges::max_element(records, {}, &wal::SnapshotRecord::index);
  if (newest == records.end() || newest->index == Index(0) || !newest->conf_state) {
    KVORUM_LOG(*options.wal.logger, kInfo, "No snapshot found. Recovering WAL from scratch!");
    return from;
  }
  // Without the file, the WAL record has everything except the keys of the v2 API.
  KVORUM_RETURN_IF_ERROR(CheckMayLackFile(options, layout, peers, *newest, snapshot.status()));
  KVORUM_LOG(*options.wal.logger, kWarn, "the snapshot file that the WAL refers to is missing",
             {"snapshot-index", newest->index.value()}, {"snap-dir", layout.snap_dir});
  from.record = *newest;
  from.snapshot.metadata = {.conf_state = *newest->conf_state, .index = newest->index, .term = newest->term};
  return from;
}

void Fill(const Place& place, member::StartState& start) {
  start.id = place.id;
  start.cluster_id = place.cluster;
  start.log = std::make_unique<raft::MemoryStorage>();
  (place.founds ? start.bootstrap_members : start.known_members) = place.members;
}

/// The first start ended before its first write was durable, so nothing has been committed.
absl::Status FillOnEmptyLog(const Options& options, const IdentityRecord& record, const wal::Metadata& owner,
                            Prepared& prepared) {
  if (record.peers && (options.join || record.id.value() == owner.node_id))
    return replication::ForgottenError(
        fmt::format("the member has run before, but the WAL in {} is empty", prepared.layout.wal_dir));
  Place place = PlaceIn(record);
  place.id = MemberId(owner.node_id);
  place.cluster = ClusterId(owner.cluster_id);
  if (!options.join) {
    KVORUM_ASSIGN_OR_RETURN(place, PlaceAgainByFlags(options, place.id, place.cluster));
  }
  Fill(place, prepared.start);
  return absl::OkStatus();
}

/// Applies the bounds that stand in for the discarded WAL (recovery/bounds.h).
void ApplyBounds(const IdentityRecord& record, Prepared& prepared) {
  member::StartState& start = prepared.start;
  start.min_log_end = record.repair.min_log_end;
  // After a lost WAL, the bounds cover all entries that still exist. A higher acked index refers to entries
  // that are permanently lost.
  start.heeds_acked_indexes = record.repair.cause == Repair::Cause::kDatabase;
  const raft::HardState state = start.log->GetInitialState()->hard_state;
  if (state.term <= record.repair.term)
    start.log->SetHardState(
        {.term = record.repair.term, .vote = raft::NodeId(start.id.value()), .commit = state.commit});
  const Peers peers = record.peers.value_or(Peers());
  prepared.compressed_before = peers.compresses;
  for (const auto& [id, peer] : peers.others)
    start.known_members.push_back({.id = id, .peer_urls = peer.urls});
}

/// Adds the path to the WAL's NotFound errors, and reports them as corruption.
absl::Status WalError(const Layout& layout, const absl::Status& read) {
  return Classify(read) == FileState::kAbsent ? AbsentIsCorrupt(Annotated(read, layout.wal_dir)) : read;
}

absl::Status ReadLog(const Options& options, const IdentityRecord& record, Prepared& prepared) {
  KVORUM_ASSIGN_OR_RETURN(ReplayStart from, FindSnapshot(options, prepared.layout, record.peers));
  absl::StatusOr<wal::Wal::Opened> opened =
      wal::Wal::Open(prepared.layout.wal_dir, from.record, options.wal, wal::EntryData::kLeaveOnDisk);
  KVORUM_RETURN_IF_ERROR(WalError(prepared.layout, opened.status()));
  wal::Recovered& recovered = opened->recovered;
  member::StartState& start = prepared.start;
  prepared.wal = std::move(opened->wal);
  if (recovered.hard_state.empty() && from.record.index == Index(0) && !prepared.is_being_repaired) {
    return FillOnEmptyLog(options, record, recovered.metadata, prepared);
  }
  if (options.discover) {
    const std::string& wal_dir = prepared.layout.wal_dir;
    KVORUM_LOG(*options.wal.logger, kWarn,
               fmt::format("discovery token ignored since a cluster has already been initialized. Valid log "
                           "found at \"{}\"",
                           wal_dir),
               {"wal-dir", wal_dir});
  }
  Fill({.id = MemberId(recovered.metadata.node_id), .cluster = ClusterId(recovered.metadata.cluster_id)},
       start);
  prepared.wal_is_compressed = recovered.locations.has_compressed;
  start.log = std::make_unique<wal::StoredLog>(options.wal.env, std::move(recovered.locations));
  if (!from.snapshot.empty()) {
    KVORUM_RETURN_IF_ERROR(start.log->ApplySnapshot(std::move(from.snapshot)));
  }
  start.log->SetHardState(recovered.hard_state);
  start.log->Append(std::move(recovered.entries));
  if (recovered.hard_state.commit > start.log->LastIndex()) {
    return absl::DataLossError(
        fmt::format("the WAL in {} ends at index {}, but entries up to {} were committed",
                    prepared.layout.wal_dir, start.log->LastIndex(), recovered.hard_state.commit));
  }
  return absl::OkStatus();
}

/// The identity file may be left over from an earlier member in this directory.
bool IsOwn(const Options& options, const IdentityRecord& record, const Prepared& prepared) {
  return record.id == prepared.start.id && record.cluster == prepared.start.cluster_id &&
         (prepared.initialized || prepared.is_being_repaired || options.join);
}

absl::Status RecordMembership(const Options& options, bool is_forced, Prepared& prepared) {
  const absl::Status saved = prepared.record->Update([&](IdentityRecord& record) {
    if (is_forced || record.stage < IdentityRecord::Stage::kMember)
      record.stage = IdentityRecord::Stage::kMember;
    record.id = prepared.start.id;
    record.cluster = prepared.start.cluster_id;
    record.spends_force_flag = true;
    if (is_forced) {
      record.CompleteForcedStart(prepared.start.history);
    } else {
      record.history = prepared.start.history;
    }
    if (!options.join) return;
    record.peer_urls = options.join->self.profile.peer_urls;
    if (prepared.greeting) record.token = prepared.greeting->terms.token;
  });
  // In the other cases the WAL has the same information, and a full disk must not prevent the start.
  return is_forced || options.join ? saved : absl::OkStatus();
}

}  // namespace

Place PlaceIn(const IdentityRecord& record) {
  return {.id = record.id,
          .cluster = record.cluster,
          .members = record.initial_members,
          .founds = record.proposal == record.cluster};
}

absl::Status OpenLog(const Options& options, const Plan& plan, Prepared& prepared) {
  const IdentityRecord& record = plan.record;
  member::StartState& start = prepared.start;
  prepared.is_being_repaired = plan.action == Plan::Action::kResync;
  if (prepared.is_being_repaired) {
    Fill({.id = record.id, .cluster = record.cluster}, start);
  } else if (!prepared.initialized) {
    KVORUM_ASSIGN_OR_RETURN(const Place place, options.join ? PlaceIn(record) : PlaceByFlags(options));
    Fill(place, start);
  }
  KVORUM_RETURN_IF_ERROR(Annotated(options.wal.env->CreateDirectories(prepared.layout.snap_dir),
                                   "cannot access data directory"));
  if (prepared.lock == nullptr) {
    KVORUM_ASSIGN_OR_RETURN(prepared.lock, TakeLock(*options.wal.env, prepared.layout));
  }
  if (prepared.initialized) KVORUM_RETURN_IF_ERROR(ReadLog(options, record, prepared));
  if (IsOwn(options, record, prepared)) {
    start.repair = record.repair.last;
    if (prepared.is_being_repaired) ApplyBounds(record, prepared);
  }
  KVORUM_LOG(*options.wal.logger, kInfo,
             prepared.initialized ? "restarting local member" : "starting local member",
             LogField::Id("cluster-id", start.cluster_id.value()),
             LogField::Id("local-member-id", start.id.value()));
  return absl::OkStatus();
}

absl::Status VerifyLog(const Options& options, const IdentityRecord& record, uint64_t applied) {
  const Layout layout = LayoutOf(options.data_dir, options.wal_dir);
  KVORUM_ASSIGN_OR_RETURN(const ReplayStart from, FindSnapshot(options, layout, record.peers));
  KVORUM_ASSIGN_OR_RETURN(const wal::Recovered log, wal::ReadOnly(layout.wal_dir, from.record, options.wal,
                                                                  wal::EntryData::kLeaveOnDisk));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names,
                          options.wal.env->ListDirectory(layout.snap_dir));
  const bool has_other_database = std::ranges::contains(names, snap::kEtcdDatabaseName) ||
                                  std::ranges::contains(names, snap::DatabaseName(from.record.index));
  const uint64_t first = from.record.index.value();
  if ((applied >= first || has_other_database) && applied <= first + log.entries.size())
    return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("the WAL in {} does not cover the database's applied index", layout.wal_dir));
}

absl::Status Finish(const Options& options, backend::Backend& backend, Prepared& prepared) {
  KVORUM_RETURN_IF_ERROR(ImportDatabase(options, backend, prepared));
  KVORUM_ASSIGN_OR_RETURN(
      prepared.start.was_imported,
      options.wal.env->Exists(fmt::format("{}/{}", prepared.layout.snap_dir, snap::kImportedDatabaseName)));
  const bool empty = prepared.start.log->LastIndex() == Index(0);
  if (empty && backend.applied().index != 0) {
    return absl::FailedPreconditionError(
        fmt::format("the database in {} has applied entries up to index {}, but there is no WAL in {}",
                    prepared.layout.backend_dir, backend.applied().index, prepared.layout.wal_dir));
  }
  if (const Index last = prepared.start.log->LastIndex(); backend.applied().index > last.value()) {
    return absl::DataLossError(
        fmt::format("{}: the database has applied entries up to index {}, but the WAL ends at index {}",
                    prepared.layout.wal_dir, backend.applied().index, last));
  }
  if (const IdentityRecord old = prepared.record->Get();
      old.id != MemberId(0) && !IsOwn(options, old, prepared))
    KVORUM_RETURN_IF_ERROR(prepared.record->Update([](IdentityRecord& record) { record = {}; }));
  KVORUM_RETURN_IF_ERROR(IdentifyDirectory(options, backend, prepared));
  const bool is_forced = prepared.forces && !empty;
  if (is_forced) KVORUM_RETURN_IF_ERROR(ForceNewCluster(options, backend, prepared));
  KVORUM_RETURN_IF_ERROR(GiveUpMissingV2Keys(options, backend, prepared));
  if (prepared.wal == nullptr) {
    const wal::Metadata owner{.node_id = prepared.start.id.value(),
                              .cluster_id = prepared.start.cluster_id.value()};
    KVORUM_ASSIGN_OR_RETURN(prepared.wal, wal::Wal::Create(prepared.layout.wal_dir, owner, options.wal));
  }
  KVORUM_RETURN_IF_ERROR(RecordMembership(options, is_forced, prepared));
  return options.force_new_cluster ? MarkFlagSpent(options, prepared.layout) : absl::OkStatus();
}

}  // namespace kvorum::bootstrap
