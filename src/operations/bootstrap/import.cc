#include "operations/bootstrap/import.h"

#include <optional>
#include <utility>

#include "absl/synchronization/notification.h"
#include "base/status.h"
#include "base/version.h"
#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "operations/bootstrap/follow.h"
#include "operations/bootstrap/received_database.h"
#include "store/apply/revision_times.h"
#include "store/bbolt/bbolt.h"
#include "store/cluster/cluster.h"
#include "store/cluster/missing_v2_keys.h"
#include "store/cluster/stored_settings.h"
#include "store/cluster/v2_store_json.h"
#include "store/cluster/version.h"

namespace kvorum::bootstrap {
namespace {

using backend::AppliedPosition;
using backend::Bucket;
using cluster::Cluster;
using raft::Index;

constexpr std::string_view kStorageVersionKey = "storageVersion";

absl::Status WaitFor(absl::FunctionRef<void(absl::AnyInvocable<void(absl::Status)>)> start) {
  absl::Notification finished;
  absl::Status result;
  start([&](absl::Status status) {
    result = std::move(status);
    finished.Notify();
  });
  finished.WaitForNotification();
  return result;
}

/// A database to be taken over, and the position that it stands at.
struct Source {
  std::unique_ptr<backend::ReadView> view;
  AppliedPosition position;
  std::string path;
};

absl::StatusOr<Source> OpenSource(const std::string& path, Logger* logger) {
  Source source = {.view = nullptr, .position = {}, .path = path};
  KVORUM_ASSIGN_OR_RETURN(source.view, OpenReceivedDatabase(path, logger));
  KVORUM_RETURN_IF_ERROR(CheckUsable(*source.view, path));
  KVORUM_ASSIGN_OR_RETURN(source.position, bbolt::PositionOf(*source.view));
  return source;
}

class Importer {
 public:
  Importer(const Options& options, backend::Backend& backend, Prepared& prepared)
      : files_(*options.wal.env),
        logger_(*options.wal.logger),
        backend_(backend),
        prepared_(prepared),
        log_(*prepared.start.log),
        max_learners_(options.max_learners),
        snapshot_index_(log_.FirstIndex() - 1),
        etcd_path_(fmt::format("{}/{}", prepared.layout.snap_dir, snap::kEtcdDatabaseName)) {}

  absl::Status Run() {
    KVORUM_RETURN_IF_ERROR(RemoveEmptyFile());
    KVORUM_ASSIGN_OR_RETURN(const bool from_etcd, files_.Exists(etcd_path_));
    if (!from_etcd && backend_.applied().index >= snapshot_index_.value()) return absl::OkStatus();
    Source source;
    if (from_etcd) {
      KVORUM_ASSIGN_OR_RETURN(source, OpenSource(etcd_path_, &logger_));
      KVORUM_RETURN_IF_ERROR(CheckLogOfEtcd(source.position));
      if (HasNothingNew(source)) return KeepOwn(std::move(source));
    } else {
      source.position = backend_.applied();
    }
    if (source.position.index < snapshot_index_.value()) KVORUM_RETURN_IF_ERROR(TakeReceived(&source));
    if (source.position.term == 0 && source.position.index > 0) {
      // Releases before 3.5 do not write it.
      KVORUM_ASSIGN_OR_RETURN(const raft::Term term, log_.GetTerm(Index(source.position.index)));
      source.position.term = term.value();
    }
    std::optional<Cluster> members;
    if (from_etcd) KVORUM_RETURN_IF_ERROR(ReadMembers(source, &members));

    KVORUM_ASSIGN_OR_RETURN(const bool is_own_export, IsRestoredFromKvorum(source));
    KVORUM_RETURN_IF_ERROR(ChooseCompression(source, is_own_export));
    // An unused restore needs the ID, as the parent of the new history.
    if (log_.GetTerm(log_.LastIndex()).value_or(raft::Term()) != raft::Term(1)) {
      KVORUM_ASSIGN_OR_RETURN(source.view, WithoutEtcdsHistoryId(std::move(source.view)));
    }
    KVORUM_LOG(logger_, kInfo, "importing a database", {"path", source.path},
               {"applied-index", source.position.index}, {"snapshot-index", snapshot_index_.value()});
    KVORUM_RETURN_IF_ERROR(WaitFor([&](absl::AnyInvocable<void(absl::Status)> done) {
      backend_.Replace(std::move(source.view), source.position, std::move(done));
    }));
    if (members) KVORUM_RETURN_IF_ERROR(WriteMembers(*members));
    if (!from_etcd) return absl::OkStatus();
    KVORUM_RETURN_IF_ERROR(DropStaleRecords());
    return is_own_export ? RemoveOwnExport()
                         : SetAside("imported etcd's database; the file is no longer needed");
  }

 private:
  /// etcd's tools have made the file from a snapshot of Kvorum, and etcd has not run on it.
  absl::StatusOr<bool> IsRestoredFromKvorum(const Source& source) const {
    KVORUM_ASSIGN_OR_RETURN(const auto settings, source.view->Get(Bucket::kCluster, cluster::kSettingsKey));
    return settings.has_value() && log_.GetTerm(log_.LastIndex()).value_or(raft::Term()) == raft::Term(1);
  }

  absl::Status ChooseCompression(const Source& source, bool is_restore) {
    KVORUM_ASSIGN_OR_RETURN(backend::CompressionChoice choice, cluster::ReadCompressionChoice(*source.view));
    choice.was_compressed = choice.was_compressed || backend_.compression().is_enabled();
    if (is_restore)
      choice.source_bytes = PlainBytes(static_cast<int64_t>(files_.FileSize(source.path).value_or(0)));
    backend_.compression().SetEnabled(backend::ShouldCompress(choice));
    return absl::OkStatus();
  }

  /// The file is a plain copy of all values, which no later compaction would reach.
  absl::Status RemoveOwnExport() {
    const std::string& directory = prepared_.layout.snap_dir;
    const std::string imported = fmt::format("{}/{}", directory, snap::kImportedDatabaseName);
    KVORUM_RETURN_IF_ERROR(files_.RemoveTree(imported));
    KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, log_.GetSnapshot());
    // The name tells later starts that etcd, and no loss, has left the WAL without a snapshot file.
    if (snapshot_index_ > Index(0) && snapshot.data.empty()) {
      KVORUM_RETURN_IF_ERROR(files_.OpenForWriting(imported, Env::Create::kTruncate).status());
      KVORUM_RETURN_IF_ERROR(files_.SyncDirectory(directory));
    }
    KVORUM_RETURN_IF_ERROR(files_.RemoveFile(etcd_path_));
    KVORUM_LOG(logger_, kInfo, "removed etcd's database, which has no newer data", {"path", etcd_path_});
    return files_.SyncDirectory(directory);
  }

  /// What `etcdctl backup --with-v3` leaves where it looked for a database of etcd, beside one of our own.
  absl::Status RemoveEmptyFile() {
    KVORUM_ASSIGN_OR_RETURN(const bool exists, files_.Exists(etcd_path_));
    if (backend_.applied().index == 0 || !exists) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(const uint64_t size, files_.FileSize(etcd_path_));
    if (size > 0) return absl::OkStatus();
    KVORUM_LOG(logger_, kWarn, "removing an empty file where etcd's database should be",
               {"path", etcd_path_});
    return files_.RemoveFile(etcd_path_);
  }

  /// It is what Migrate has left, and etcd has not run since. Or etcd was started on a directory that was not
  /// converted, and has made an empty one, which must not replace ours.
  bool HasNothingNew(const Source& of_etcd) const {
    const AppliedPosition own = backend_.applied();
    if (own.index == 0 || own.index < of_etcd.position.index) return false;
    if (log_.GetTerm(Index(own.index)).value_or(raft::Term(0)).value() != own.term) return false;
    if (own.index > of_etcd.position.index) return true;
    // Migrate lowers it in its copy alone.
    const auto version = [](backend::ReadView& view) {
      return std::string(view.Get(Bucket::kCluster, "clusterVersion").value_or(std::nullopt).value_or(""));
    };
    return version(*of_etcd.view) == version(*backend_.NewReadView());
  }

  absl::Status KeepOwn(Source of_etcd) {
    // An import may have got as far as the database, and not to the members.
    std::optional<Cluster> members;
    if (of_etcd.position.index == backend_.applied().index)
      KVORUM_RETURN_IF_ERROR(ReadMembers(of_etcd, &members));
    of_etcd.view.reset();
    if (members) {
      KVORUM_RETURN_IF_ERROR(WriteMembers(*members));
      KVORUM_RETURN_IF_ERROR(DropStaleRecords());
    }
    if (of_etcd.position.index == backend_.applied().index) return RemoveOwnExport();
    return SetAside("etcd's database has no newer data; the file is no longer needed");
  }

  /// The log must be of the same past as the database.
  absl::Status CheckLogOfEtcd(AppliedPosition position) const {
    const uint64_t last = log_.LastIndex().value();
    if (last == 0 && position.index > 0) {
      return absl::FailedPreconditionError(
          fmt::format("the database in {} has applied entries up to index {}, but there is no WAL in {}",
                      etcd_path_, position.index, prepared_.layout.wal_dir));
    }
    if (position.index > last) {
      return absl::DataLossError(
          fmt::format("the database {} has applied entries up to index {}, but the WAL ends at index {}",
                      etcd_path_, position.index, last));
    }
    return absl::OkStatus();
  }

  /// The database that came with the snapshot, in the place of one that is older than it.
  absl::Status TakeReceived(Source* source) {
    const std::string path =
        fmt::format("{}/{}", prepared_.layout.snap_dir, snap::DatabaseName(snapshot_index_));
    absl::StatusOr<Source> received = OpenSource(path, &logger_);
    KVORUM_ASSIGN_OR_RETURN(const raft::Term term, log_.GetTerm(snapshot_index_));
    const AppliedPosition position = {.index = snapshot_index_.value(), .term = term.value()};
    if (received.ok()) {
      *source = *std::move(received);
      // It may have been in use since, under its other name.
      if (source->position.index <= position.index) source->position = position;
      return absl::OkStatus();
    }
    if (!absl::IsNotFound(received.status())) return received.status();
    if (source->view == nullptr || source->position.index != 0) {
      return absl::DataLossError(fmt::format(
          "{}: the database (index {}) does not match with the snapshot (index {}), and there is no {}",
          prepared_.layout.backend_dir, source->position.index, snapshot_index_, path));
    }
    KVORUM_LOG(logger_, kWarn, "the database has no applied index; using the snapshot's index",
               {"path", source->path}, {"snapshot-index", snapshot_index_.value()});
    source->position = position;
    return absl::OkStatus();
  }

  /// Who is in the cluster at the file's position by the snapshot and the log behind it, if the file is of a
  /// release whose own copy of that is not to be trusted.
  absl::Status ReadMembers(const Source& of_etcd, std::optional<Cluster>* members) const {
    const AppliedPosition position = of_etcd.position;
    KVORUM_ASSIGN_OR_RETURN(const auto version, of_etcd.view->Get(Bucket::kMeta, kStorageVersionKey));
    // That may be nobody: etcd 3.4 leaves the position at 0 until the first write to a key.
    if (version || log_.LastIndex() == Index(0) || position.index < snapshot_index_.value())
      return absl::OkStatus();
    Cluster& cluster =
        members->emplace(prepared_.start.id, prepared_.start.cluster_id, nullptr, max_learners_);
    KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, log_.GetSnapshot());
    if (snapshot_index_ > Index(0) && snapshot.data.empty()) {
      members->reset();  // nothing is known of the time before: the copy has to do
      return absl::OkStatus();
    }
    if (snapshot_index_ > Index(0)) {
      KVORUM_ASSIGN_OR_RETURN(const cluster::Roster known,
                              cluster::RosterFromV2StoreJson(snapshot.data.view()));
      for (const cluster::Member& member : known.members) cluster.AddMember(member, Cluster::Persist::kNo);
      for (const MemberId id : known.removed) cluster.RemoveMember(id, Cluster::Persist::kNo);
      cluster.SetVersion(known.version, Cluster::Persist::kNo);
    }
    return raft::ForEachEntry(log_, snapshot_index_ + 1, Index(position.index + 1),
                              [&](const raft::Entry& entry) { return FollowConfChange(entry, &cluster); });
  }

  /// Makes the database's copy agree. What members said of themselves is newest there.
  absl::Status WriteMembers(const Cluster& members) {
    Cluster copy(members.local(), members.id(), &backend_);
    KVORUM_RETURN_IF_ERROR(copy.Load());
    cluster::Roster roster = {
        .members = members.members(), .removed = members.removed(), .version = members.version()};
    for (cluster::Member& member : roster.members) {
      const std::optional<cluster::Member> known = copy.Find(member.id);
      if (known && !known->name.empty()) member.name = known->name;
      if (known && !known->client_urls.empty()) member.client_urls = known->client_urls;
    }
    if (!copy.version().empty()) roster.version = copy.version();
    copy.Restore(roster);
    return WaitFor([&](absl::AnyInvocable<void(absl::Status)> done) { backend_.Commit(std::move(done)); });
  }

  /// Deletes Kvorum's records that are no longer true after etcd or its tools have had the database.
  absl::Status DropStaleRecords() {
    const std::unique_ptr<backend::ReadView> view = backend_.NewReadView();
    KVORUM_ASSIGN_OR_RETURN(const auto clock, view->Get(Bucket::kCluster, apply::kLogClockKey));
    KVORUM_ASSIGN_OR_RETURN(const auto missing, view->Get(Bucket::kCluster, cluster::kMissingV2Key));
    const bool is_restored = log_.GetTerm(log_.LastIndex()).value_or(raft::Term()) == raft::Term(1);
    // After a restore, no other member has the keys either.
    const bool forgets_v2_keys = missing && (is_restored || missing != cluster::kV2KeysWithheld);
    if (!clock && !forgets_v2_keys) return absl::OkStatus();
    if (missing && is_restored) {
      KVORUM_LOG(logger_, kWarn,
                 "the v2 keys of the snapshot's cluster are gone, because etcd's tools do not restore them. "
                 "To keep those keys, restore again with `kvorumutl snapshot restore`");
    }
    if (clock) backend_.Delete(Bucket::kCluster, apply::kLogClockKey);
    if (forgets_v2_keys) backend_.Delete(Bucket::kCluster, cluster::kMissingV2Key);
    return WaitFor([&](absl::AnyInvocable<void(absl::Status)> done) { backend_.Commit(std::move(done)); });
  }

  absl::Status SetAside(std::string_view message) {
    const std::string imported = fmt::format("{}/{}", prepared_.layout.snap_dir, snap::kImportedDatabaseName);
    KVORUM_RETURN_IF_ERROR(files_.Rename(etcd_path_, imported));
    KVORUM_RETURN_IF_ERROR(files_.SyncDirectory(prepared_.layout.snap_dir));
    KVORUM_LOG(logger_, kInfo, message, {"path", imported});
    return absl::OkStatus();
  }

  Env& files_;
  Logger& logger_;
  backend::Backend& backend_;
  Prepared& prepared_;
  const raft::MemoryStorage& log_;
  const size_t max_learners_;
  const Index snapshot_index_;  ///< 0: there is none
  const std::string etcd_path_;
};

}  // namespace

absl::Status CheckUsable(backend::ReadView& database, const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(const auto version, database.Get(Bucket::kMeta, kStorageVersionKey));
  if (!version) return absl::OkStatus();
  const std::optional<cluster::Version> stored = cluster::ParseVersion(*version);
  if (!stored) return absl::DataLossError(fmt::format("{}: bad storage version \"{}\"", path, *version));
  if (stored->Cluster() > *cluster::ParseVersion(kStorageVersion)) {
    return absl::FailedPreconditionError(fmt::format(
        "{}: storage version {} is newer than {}, the newest known: first run `etcdctl downgrade enable {}`",
        path, *version, kStorageVersion, kStorageVersion.substr(0, kStorageVersion.rfind('.'))));
  }
  return absl::OkStatus();
}

absl::Status GiveUpMissingV2Keys(const Options& options, backend::Backend& backend,
                                 const Prepared& prepared) {
  Cluster cluster(prepared.start.id, prepared.start.cluster_id, &backend);
  KVORUM_RETURN_IF_ERROR(cluster.Load());
  if (!cluster.lacks_v2_keys() || cluster.members().size() != 1 || !cluster.Find(cluster.local()))
    return absl::OkStatus();
  KVORUM_LOG(*options.wal.logger, kWarn,
             "the cluster's earlier v2 keys are gone, because the data came from etcd 3.6 or later");
  backend.Delete(Bucket::kCluster, cluster::kMissingV2Key);
  return WaitFor([&](absl::AnyInvocable<void(absl::Status)> done) { backend.Commit(std::move(done)); });
}

absl::Status ImportDatabase(const Options& options, backend::Backend& backend, Prepared& prepared) {
  KVORUM_RETURN_IF_ERROR(Importer(options, backend, prepared).Run());
  // A crash, or an earlier release, may have left the database a second name.
  return snap::Snapshotter(options.wal.env, prepared.layout.snap_dir, options.wal.logger, nullptr)
      .ReleaseDatabases(Index(backend.applied().index));
}

}  // namespace kvorum::bootstrap
