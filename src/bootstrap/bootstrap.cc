#include "bootstrap/bootstrap.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/damaged_files.h"
#include "base/file_state.h"
#include "base/status.h"
#include "bootstrap/config_check.h"
#include "bootstrap/force_new_cluster.h"
#include "bootstrap/import.h"
#include "bootstrap/join.h"
#include "bootstrap/notes.h"
#include "cluster/cluster.h"
#include "fmt/format.h"
#include "replication/errors.h"
#include "snap/snapshotter.h"

namespace kvorum::bootstrap {
namespace {

using raft::Index;

constexpr std::string_view kMemberName = "member";
constexpr std::string_view kProxyName = "proxy";
constexpr std::string_view kFixturesName = "fixtures";  // certificates that were made
constexpr std::string_view kRestoringName = "restoring";
constexpr std::string_view kLockName = "/kvorum.lock";

absl::Status Annotated(const absl::Status& status, std::string_view what) {
  return absl::Status(status.code(), fmt::format("{}: {}", what, std::string(status.message())));
}

/// Looks at what lies in the data directory, without changing it.
absl::Status CheckDirectory(const Options& options, const Layout& layout) {
  Env& env = *options.wal.env;
  const absl::StatusOr<std::vector<std::string>> names = env.ListDirectory(layout.data_dir);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return Annotated(names.status(), "cannot access data directory");
  bool member = false;
  bool proxy = false;
  for (const std::string& name : *names) {
    if (name == kRestoringName) {
      return absl::FailedPreconditionError(fmt::format(
          "the restore into {} has not come to its end: give its command again", layout.data_dir));
    }
    member = member || name == kMemberName;
    proxy = proxy || name == kProxyName;
    if (name == kMemberName || name == kProxyName || name == kFixturesName) continue;
    KVORUM_LOG(*options.wal.logger, kWarn, "found invalid file under data directory", {"filename", name},
               {"data-dir", layout.data_dir});
  }
  if (member && proxy) {
    return absl::FailedPreconditionError("invalid datadir. Both member and proxy directories exist.");
  }
  if (proxy) {
    return absl::FailedPreconditionError(
        fmt::format("the data directory {} is that of a proxy", layout.data_dir));
  }
  return absl::OkStatus();
}

/// Only etcd notes a snapshot without writing its file. A single member needs it for the keys of the v2 API
/// alone.
absl::Status CheckMayLackFile(const Options& options, const Layout& layout,
                              const wal::SnapshotRecord& snapshot, const absl::Status& read) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names,
                          options.wal.env->ListDirectory(layout.snap_dir));
  const std::optional<PeerNote> peers = ReadPeerNote(*options.wal.env, layout.member_dir);
  const bool is_alone =
      snapshot.conf_state->voters.size() <= 1 &&
      !(peers && std::ranges::any_of(peers->others, [](const auto& other) { return other.second.votes; }));
  const bool needs_it = peers && (!is_alone || peers->has_v2_keys);
  const auto has = [&names](std::string_view name) { return std::ranges::count(names, name) > 0; };
  const std::string name = snap::FileName(snapshot.term, snapshot.index);
  if (peers && is_alone && (!needs_it || options.force_new_cluster)) return absl::OkStatus();
  const std::string_view advice =
      is_alone ? " (--force-new-cluster starts without the v2 keys that were in it)" : "";
  if (Classify(read) == FileState::kDamaged)
    return absl::DataLossError(fmt::format("{}{}", std::string(read.message()), peers ? advice : ""));
  if (has(name + ".broken")) {
    return absl::DataLossError(fmt::format(
        "the snapshot file {}/{}.broken is damaged, and there is no older one", layout.snap_dir, name));
  }
  if (!needs_it || options.force_new_cluster || has(snap::kEtcdDatabaseName) ||
      has(snap::kImportedDatabaseName))
    return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("the snapshot file {}/{} is missing{}", layout.snap_dir, name, advice));
}

/// The newest snapshot from which the log can be read on, and its note in the log.
struct From {
  wal::SnapshotRecord record;
  raft::Snapshot snapshot;
};
absl::StatusOr<From> FindSnapshot(const Options& options, const Layout& layout) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<wal::SnapshotRecord> records,
                          wal::ValidSnapshots(layout.wal_dir, options.wal));
  std::vector<snap::Snapshotter::Position> vouched;
  for (const wal::SnapshotRecord& record : records) vouched.push_back({record.term, record.index});

  snap::Snapshotter files(options.wal.env, layout.snap_dir, options.wal.logger, options.wal.metrics);
  absl::StatusOr<raft::Snapshot> snapshot = files.LoadNewest(vouched);
  From from;
  if (snapshot.ok()) {
    from.record = {.index = snapshot->metadata.index, .term = snapshot->metadata.term};
    from.snapshot = *std::move(snapshot);
    return from;
  }
  const FileState state = Classify(snapshot.status());
  if (state != FileState::kAbsent && state != FileState::kDamaged) return snapshot.status();
  const auto newest = std::ranges::max_element(records, {}, &wal::SnapshotRecord::index);
  if (newest == records.end() || newest->index == Index(0) || !newest->conf_state) {
    KVORUM_LOG(*options.wal.logger, kInfo, "No snapshot found. Recovering WAL from scratch!");
    return from;
  }
  // Without a file, the log's own note says all that is needed, but for the keys of the v2 API.
  KVORUM_RETURN_IF_ERROR(CheckMayLackFile(options, layout, *newest, snapshot.status()));
  KVORUM_LOG(*options.wal.logger, kWarn, "found no file of the snapshot that the WAL notes",
             {"snapshot-index", newest->index.value()}, {"snap-dir", layout.snap_dir});
  from.record = *newest;
  from.snapshot.metadata = {.conf_state = *newest->conf_state, .index = newest->index, .term = newest->term};
  return from;
}

void FillNew(const Options& options, const ClusterMap& cluster, member::StartState& start) {
  std::vector<MemberId> ids;
  start.bootstrap_members.clear();
  for (const auto& [name, urls] : cluster) {
    cluster::Member member;
    member.id = cluster::MemberIdOf(urls, options.initial_cluster_token);
    member.peer_urls = urls;
    member.name = name;
    std::sort(member.peer_urls.begin(), member.peer_urls.end());
    if (name == options.name) start.id = member.id;
    ids.push_back(member.id);
    start.bootstrap_members.push_back(std::move(member));
  }
  std::sort(start.bootstrap_members.begin(), start.bootstrap_members.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  start.cluster_id = cluster::ClusterIdOf(std::move(ids));
  start.log = std::make_unique<raft::MemoryStorage>();
}

/// Puts the members that the discovery service tells of in the place of this one alone.
absl::Status FillDiscovered(const Options& options, Attempt attempt, member::StartState& start) {
  const MemberId own = start.id;
  KVORUM_ASSIGN_OR_RETURN(const ClusterMap cluster, options.discover(own, attempt));
  if (HasDuplicateUrl(cluster)) {
    return absl::InvalidArgumentError(
        fmt::format("discovery cluster {} has duplicate url", InitialClusterText(cluster)));
  }
  FillNew(options, cluster, start);
  if (cluster.contains(options.name) && start.id == own) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("couldn't find local name \"{}\" with its URLs in the discovery "
                  "cluster {}",
                  options.name, InitialClusterText(cluster)));
}

void FillPlaced(const Place& place, member::StartState& start) {
  start.id = place.id;
  start.cluster_id = place.cluster;
  start.log = std::make_unique<raft::MemoryStorage>();
  (place.founds ? start.bootstrap_members : start.known_members) = place.members;
}

/// A member that has no log yet, by the configuration: of a new cluster, or of one that runs.
absl::Status FillFirst(const Options& options, Attempt attempt, Prepared& prepared) {
  member::StartState& start = prepared.start;
  if (options.initial_cluster_state == ClusterState::kNew) {
    FillNew(options, options.initial_cluster, start);
    KVORUM_RETURN_IF_ERROR(CheckNotBootstrapped(options, start.id));
    return options.discover ? FillDiscovered(options, attempt, start) : absl::OkStatus();
  }
  KVORUM_ASSIGN_OR_RETURN(Joined joined, Join(options));
  const auto self = std::ranges::find(joined.members, joined.id, &cluster::Member::id);
  if (!self->client_urls.empty())
    return replication::ForgottenError("it has run before, but its data directory is empty");
  start.id = joined.id;
  start.cluster_id = joined.cluster_id;
  start.log = std::make_unique<raft::MemoryStorage>();
  start.known_members = std::move(joined.members);
  return absl::OkStatus();
}

/// The first start ended before the first write was on disk whole: nothing was agreed on yet.
absl::Status FillOnEmptyLog(const Options& options, const wal::Metadata& metadata, Prepared& prepared) {
  member::StartState& start = prepared.start;
  const std::optional<PeerNote> peers = ReadPeerNote(*options.wal.env, prepared.layout.member_dir);
  if (peers && (options.place || peers->id.value() == metadata.node_id))
    return replication::ForgottenError(
        fmt::format("it has run before, but its log is empty in {}", prepared.layout.wal_dir));
  if (options.place) {
    FillPlaced(*options.place, start);
    start.id = MemberId(metadata.node_id);
    start.cluster_id = ClusterId(metadata.cluster_id);
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(CheckConfiguration(options));
  if (options.initial_cluster_state == ClusterState::kExisting) {
    // The place in the cluster is taken already; the others only help to find the leader sooner.
    start.id = MemberId(metadata.node_id);
    start.cluster_id = ClusterId(metadata.cluster_id);
    start.log = std::make_unique<raft::MemoryStorage>();
    absl::StatusOr<Joined> joined = Join(options);
    if (!joined.ok()) {
      KVORUM_LOG(*options.wal.logger, kWarn, "failed to reach the cluster to join",
                 {"error", std::string(joined.status().message())});
    } else if (joined->cluster_id == start.cluster_id) {
      start.known_members = std::move(joined->members);
    }
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(FillFirst(options, Attempt::kAgain, prepared));
  if (start.id.value() == metadata.node_id && start.cluster_id.value() == metadata.cluster_id) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(fmt::format(
      "the empty log in {} is of member {:x} of cluster {:x}, but the configuration makes member {:x} of "
      "cluster {:x}",
      prepared.layout.wal_dir, metadata.node_id, metadata.cluster_id, start.id.value(),
      start.cluster_id.value()));
}

void FillRefilling(const RepairNote& note, member::StartState& start) {
  start.id = note.id;
  start.cluster_id = note.cluster;
  start.log = std::make_unique<raft::MemoryStorage>();
}

/// What a member remembers instead of the log that it has given up (survey.h).
void KeepPromises(const Options& options, const RepairNote& note, Prepared& prepared) {
  member::StartState& start = prepared.start;
  start.repair = note.repair;
  if (!prepared.is_being_repaired) return;
  start.floor = note.floor;
  // The survey has heard of all that exists, so a higher mark is of something that is lost for good.
  start.heeds_marks = note.cause == RepairNote::Cause::kDatabase;
  const raft::HardState state = start.log->GetInitialState()->hard_state;
  if (state.term <= note.term) {
    start.log->SetHardState(
        {.term = note.term, .vote = raft::NodeId(start.id.value()), .commit = state.commit});
  }
  PeerNote peers = ReadPeerNote(*options.wal.env, prepared.layout.member_dir).value_or(PeerNote());
  prepared.compressed_before = peers.compresses;
  for (auto& [id, peer] : peers.others) {
    start.known_members.push_back({.id = id, .peer_urls = std::move(peer.urls)});
  }
}

absl::Status CheckNoLogIsLost(Env& env, const Layout& layout) {
  KVORUM_ASSIGN_OR_RETURN(const bool has_served, HasServed(env, layout.member_dir));
  KVORUM_ASSIGN_OR_RETURN(const bool has_database, env.Exists(layout.backend_dir));
  if (!has_served || !has_database) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("this member has run before, but there is no log in {}", layout.wal_dir));
}

/// Errors of the log that say "not found" do not always say where.
absl::Status OfLog(const Layout& layout, const absl::Status& read) {
  return Classify(read) == FileState::kAbsent ? AbsentIsDamaged(Annotated(read, layout.wal_dir)) : read;
}

absl::Status ReadLog(const Options& options, Prepared& prepared) {
  KVORUM_ASSIGN_OR_RETURN(From from, FindSnapshot(options, prepared.layout));
  absl::StatusOr<wal::Wal::Opened> opened = wal::Wal::Open(prepared.layout.wal_dir, from.record, options.wal);
  KVORUM_RETURN_IF_ERROR(OfLog(prepared.layout, opened.status()));
  wal::Recovered& recovered = opened->recovered;
  member::StartState& start = prepared.start;
  prepared.wal = std::move(opened->wal);
  if (recovered.hard_state.empty() && from.record.index == Index(0) && !prepared.is_being_repaired) {
    return FillOnEmptyLog(options, recovered.metadata, prepared);
  }
  if (options.discover) {
    const std::string& wal_dir = prepared.layout.wal_dir;
    KVORUM_LOG(*options.wal.logger, kWarn,
               fmt::format("discovery token ignored since a cluster has already been initialized. Valid log "
                           "found at \"{}\"",
                           wal_dir),
               {"wal-dir", wal_dir});
  }
  start.id = MemberId(recovered.metadata.node_id);
  start.cluster_id = ClusterId(recovered.metadata.cluster_id);
  start.log = std::make_unique<raft::MemoryStorage>();
  if (!from.snapshot.empty()) {
    KVORUM_RETURN_IF_ERROR(start.log->ApplySnapshot(std::move(from.snapshot)));
  }
  start.log->SetHardState(recovered.hard_state);
  start.log->Append(std::move(recovered.entries));
  if (recovered.hard_state.commit > start.log->LastIndex()) {
    return absl::DataLossError(
        fmt::format("the log in {} ends at index {}, but entries up to {} were committed",
                    prepared.layout.wal_dir, start.log->LastIndex(), recovered.hard_state.commit));
  }
  return absl::OkStatus();
}

}  // namespace

Layout LayoutOf(const std::string& data_dir, const std::string& wal_dir) {
  Layout layout;
  layout.data_dir = data_dir;
  layout.member_dir = data_dir + "/" + std::string(kMemberName);
  layout.wal_dir = wal_dir.empty() ? layout.member_dir + "/wal" : wal_dir;
  layout.snap_dir = layout.member_dir + "/snap";
  layout.backend_dir = layout.member_dir + "/backend";
  layout.restoring = data_dir + "/" + std::string(kRestoringName);
  return layout;
}

absl::StatusOr<std::unique_ptr<FileLock>> TakeLock(Env& env, const Layout& layout) {
  absl::StatusOr<std::unique_ptr<FileLock>> lock = env.LockFile(layout.member_dir + std::string(kLockName));
  if (lock.ok()) return lock;
  if (lock.status().code() == absl::StatusCode::kUnavailable) {
    return absl::UnavailableError(
        fmt::format("the data directory {} is in use by another process", layout.data_dir));
  }
  return Annotated(lock.status(), "cannot write to member directory");
}

absl::StatusOr<Prepared> Prepare(const Options& options) {
  KVORUM_CHECK(options.wal.env != nullptr);
  Env& env = *options.wal.env;
  Prepared prepared;
  prepared.layout = LayoutOf(options.data_dir, options.wal_dir);
  const Layout& layout = prepared.layout;
  KVORUM_RETURN_IF_ERROR(CheckDirectory(options, layout));
  KVORUM_ASSIGN_OR_RETURN(prepared.initialized, wal::Exists(env, layout.wal_dir));
  KVORUM_ASSIGN_OR_RETURN(prepared.origin, ReadOrigin(env, layout.member_dir));
  KVORUM_ASSIGN_OR_RETURN(const RepairNote note, ReadRepairNote(env, layout.member_dir));
  prepared.is_being_repaired = note.stage == RepairNote::Stage::kRefilling;
  if (prepared.is_being_repaired) {
    FillRefilling(note, prepared.start);
  } else if (!prepared.initialized && options.place) {
    FillPlaced(*options.place, prepared.start);
  } else if (!prepared.initialized) {
    KVORUM_RETURN_IF_ERROR(CheckNoLogIsLost(env, layout));
    KVORUM_RETURN_IF_ERROR(CheckConfiguration(options));
    KVORUM_RETURN_IF_ERROR(FillFirst(options, Attempt::kFirst, prepared));
  }

  if (absl::Status status = env.CreateDirectories(layout.snap_dir); !status.ok()) {
    return Annotated(status, "cannot access data directory");
  }
  KVORUM_ASSIGN_OR_RETURN(prepared.lock, TakeLock(env, layout));
  if (prepared.initialized) KVORUM_RETURN_IF_ERROR(ReadLog(options, prepared));
  // The note may be all that is left of an earlier member in this directory.
  const bool is_ours = note.id == prepared.start.id && note.cluster == prepared.start.cluster_id;
  if (is_ours && (prepared.initialized || prepared.is_being_repaired)) KeepPromises(options, note, prepared);
  KVORUM_LOG(*options.wal.logger, kInfo,
             prepared.initialized ? "restarting local member" : "starting local member",
             LogField::Id("cluster-id", prepared.start.cluster_id.value()),
             LogField::Id("local-member-id", prepared.start.id.value()));
  return prepared;
}

absl::Status VerifyLog(const Options& options, uint64_t applied) {
  const Layout layout = LayoutOf(options.data_dir, options.wal_dir);
  KVORUM_ASSIGN_OR_RETURN(const From from, FindSnapshot(options, layout));
  KVORUM_ASSIGN_OR_RETURN(const wal::Recovered log, wal::ReadOnly(layout.wal_dir, from.record, options.wal));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> names,
                          options.wal.env->ListDirectory(layout.snap_dir));
  const bool has_other_database = std::ranges::count(names, snap::kEtcdDatabaseName) > 0 ||
                                  std::ranges::count(names, snap::DatabaseName(from.record.index)) > 0;
  const uint64_t first = from.record.index.value();
  if ((applied >= first || has_other_database) && applied <= first + log.entries.size())
    return absl::OkStatus();
  return absl::DataLossError(fmt::format("the log in {} does not meet the database", layout.wal_dir));
}

absl::Status Finish(const Options& options, backend::Backend& backend, Prepared& prepared) {
  KVORUM_RETURN_IF_ERROR(ImportDatabase(options, backend, prepared));
  const bool empty = prepared.start.log->LastIndex() == Index(0);
  if (empty && backend.applied().index != 0) {
    return absl::FailedPreconditionError(
        fmt::format("the database in {} has log entries up to index {}, but there is no log in {}",
                    prepared.layout.backend_dir, backend.applied().index, prepared.layout.wal_dir));
  }
  if (const Index last = prepared.start.log->LastIndex(); backend.applied().index > last.value()) {
    return absl::DataLossError(
        fmt::format("{}: the database has the log up to index {}, but the log ends at {}",
                    prepared.layout.wal_dir, backend.applied().index, last));
  }
  if (prepared.wal != nullptr) {
    return options.force_new_cluster && !empty ? ForceNewCluster(options, backend, prepared)
                                               : absl::OkStatus();
  }
  const wal::Metadata metadata{.node_id = prepared.start.id.value(),
                               .cluster_id = prepared.start.cluster_id.value()};
  KVORUM_ASSIGN_OR_RETURN(
      const bool has_old_files,
      options.wal.env->Exists(fmt::format("{}/{}", prepared.layout.wal_dir, kDamagedDirectory)));
  KVORUM_ASSIGN_OR_RETURN(prepared.wal,
                          prepared.is_being_repaired || has_old_files
                              ? wal::Wal::CreateInside(prepared.layout.wal_dir, metadata, options.wal)
                              : wal::Wal::Create(prepared.layout.wal_dir, metadata, options.wal));
  return absl::OkStatus();
}

}  // namespace kvorum::bootstrap
