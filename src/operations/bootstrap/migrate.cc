#include "operations/bootstrap/migrate.h"

#include <array>
#include <charconv>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/await_status.h"
#include "base/clock.h"
#include "base/status.h"
#include "consensus/snap/snapshotter.h"
#include "consensus/wal/wal.h"
#include "fmt/format.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/etcd_database.h"
#include "store/apply/entry_view.h"
#include "store/apply/v2_tree.h"
#include "store/backend/changed_view.h"
#include "store/backend/lmdb_backend.h"
#include "store/bbolt/bbolt.h"
#include "store/cluster/cluster.h"
#include "store/settings/settings.h"
#include "store/v2store/store.h"

namespace kvorum::bootstrap {
namespace {

using backend::Bucket;
using cluster::Cluster;
using raft::Index;
using raft::Term;

constexpr Release kOldest{3, 4};
constexpr Release kNewest{3, 7};
/// The first that writes the version of its form into the database.
constexpr Release kWithStorageVersion{3, 6};
/// The first that has no v2 API, and refuses its requests in the log but for those that tell the membership,
/// which the next one refuses too.
constexpr Release kWithoutV2{3, 6};
/// The first that reads changes of the membership's attributes and versions as requests.
constexpr Release kWithMembershipRequests{3, 5};
constexpr uint32_t kFirstMembershipRequest = 1300;

constexpr std::string_view kStorageVersionKey = "storageVersion";
constexpr std::string_view kClusterVersionKey = "clusterVersion";
constexpr std::string_view kDowngradeKey = "downgrade";
constexpr std::string_view kConfStateKey = "confState";

std::optional<Release> Parse(std::string_view text) {
  const size_t dot = text.find('.');
  if (dot == std::string_view::npos) return std::nullopt;
  Release release;
  const char* end = text.data() + text.size();
  const auto major = std::from_chars(text.data(), text.data() + dot, release.major);
  const auto minor = std::from_chars(text.data() + dot + 1, end, release.minor);
  const bool whole = major.ptr == text.data() + dot && (minor.ptr == end || *minor.ptr == '.');
  if (major.ec != std::errc() || minor.ec != std::errc() || !whole) return std::nullopt;
  return release;
}

std::string Text(Release release) { return fmt::format("{}.{}", release.major, release.minor); }

absl::StatusOr<Prepared> PrepareStopped(const MigrateOptions& options, Env& env, Logger& logger) {
  const Layout layout = LayoutOf(options.data_dir, options.wal_dir);
  KVORUM_ASSIGN_OR_RETURN(const bool has_database, env.Exists(layout.backend_dir + "/data.mdb"));
  KVORUM_ASSIGN_OR_RETURN(const bool has_log, wal::Exists(env, layout.wal_dir));
  if (!has_database)
    return absl::FailedPreconditionError(fmt::format("{} is not a Kvorum data directory", options.data_dir));
  if (!has_log) {
    return absl::FailedPreconditionError(
        fmt::format("there is no WAL in {}: give the same --wal-dir as the member has", layout.wal_dir));
  }
  Options restart;
  restart.data_dir = options.data_dir;
  restart.wal_dir = options.wal_dir;
  restart.wal = {.env = &env, .logger = &logger};
  return Prepare(restart);
}

/// Afterwards, `prepared.start.log` can no longer read its entries.
absl::Status RewriteWal(Prepared& prepared, backend::Backend& backend, Logger& logger) {
  if (!backend.compressed_wal_mark().is_set() && !prepared.wal_is_compressed) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, prepared.start.log->GetSnapshot());
  wal::SnapshotRecord start{.index = snapshot.metadata.index, .term = snapshot.metadata.term};
  if (!snapshot.empty()) start.conf_state = snapshot.metadata.conf_state;
  KVORUM_RETURN_IF_ERROR(prepared.wal->RewritePlain(start, *prepared.start.log));
  KVORUM_RETURN_IF_ERROR(AwaitStatus([&](auto done) { backend.compressed_wal_mark().Set(false, done); }));
  KVORUM_LOG(logger, kInfo, "converted the WAL to etcd's format", {"wal-dir", prepared.layout.wal_dir});
  return absl::OkStatus();
}

class Migration {
 public:
  Migration(const MigrateOptions& options, Env& env, Logger& logger)
      : options_(options),
        env_(env),
        logger_(logger),
        layout_(LayoutOf(options.data_dir, options.wal_dir)),
        database_path_(fmt::format("{}/{}", layout_.snap_dir, snap::kEtcdDatabaseName)) {}

  absl::Status Run() {
    KVORUM_ASSIGN_OR_RETURN(const bool has_database, env_.Exists(layout_.backend_dir + "/data.mdb"));
    KVORUM_ASSIGN_OR_RETURN(const bool exists, env_.Exists(options_.data_dir));
    if (options_.if_needed && exists && !has_database)
      return Leave("Kvorum has not run in this data directory");
    KVORUM_ASSIGN_OR_RETURN(Prepared prepared, PrepareStopped(options_, env_, logger_));
    KVORUM_ASSIGN_OR_RETURN(const auto backend,
                            backend::OpenLmdbBackend({.directory = layout_.backend_dir, .logger = &logger_}));
    const backend::AppliedPosition position = backend->applied();
    KVORUM_ASSIGN_OR_RETURN(const bool is_overtaken, EtcdIsBeyond(position));
    if (is_overtaken) {
      const std::string why = fmt::format(
          "{} is newer than Kvorum's database: etcd was the last to use this data directory", database_path_);
      return options_.if_needed ? Leave(why) : absl::AlreadyExistsError(why);
    }
    KVORUM_RETURN_IF_ERROR(CheckPosition(*prepared.start.log, position));
    Cluster members(prepared.start.id, prepared.start.cluster_id, backend.get());
    KVORUM_RETURN_IF_ERROR(members.Load());
    if (members.awaits_raise()) {
      return absl::FailedPreconditionError(
          "this member was restored on its own, and has not yet agreed on a revision with the other members: "
          "start the cluster once, then migrate again");
    }
    v2store::Store v2_store(&SystemClock());
    KVORUM_RETURN_IF_ERROR(ReadV2Store(*prepared.start.log, members, Index(position.index), &v2_store));
    KVORUM_RETURN_IF_ERROR(ChooseVersions(&members));
    if (lowered_) v2_store.Set(apply::kLegacyVersionPath, false, members.version(), {});

    KVORUM_RETURN_IF_ERROR(RewriteWal(prepared, *backend, logger_));
    KVORUM_RETURN_IF_ERROR(WriteSnapshot(members, v2_store, position));
    KVORUM_RETURN_IF_ERROR(WriteDatabase(members, *backend, position));
    KVORUM_RETURN_IF_ERROR(NoteSnapshot(prepared, members, position));
    WarnAboveQuota(members.settings().Number(settings::kQuota));
    if (const size_t learners = members.conf_state().learners.size(); learners > 1) {
      KVORUM_LOG(
          logger_, kWarn,
          "the cluster has more than one learner; etcd starts only if its --max-learners allows that many",
          {"learners", learners});
    }
    KVORUM_LOG(logger_, kInfo, "updated storage version", {"new-storage-version", Text(options_.target)},
               {"path", database_path_}, {"applied-index", position.index});
    return backend->Close();
  }

 private:
  absl::Status Leave(std::string_view why) const {
    KVORUM_LOG(logger_, kInfo, "nothing to convert", {"data-dir", options_.data_dir}, {"reason", why});
    return absl::OkStatus();
  }

  void WarnAboveQuota(int64_t quota_bytes) const {
    const uint64_t bytes = env_.FileSize(database_path_).value_or(0);
    if (quota_bytes <= 0 || std::cmp_less(bytes, quota_bytes)) return;
    KVORUM_LOG(logger_, kWarn,
               "etcd's database exceeds the quota; start etcd with a higher --quota-backend-bytes, or the "
               "whole cluster will refuse writes",
               {"database-bytes", bytes}, {"quota-bytes", quota_bytes});
  }

  absl::StatusOr<bool> EtcdIsBeyond(backend::AppliedPosition position) const {
    KVORUM_ASSIGN_OR_RETURN(const bool has_etcds, env_.Exists(database_path_));
    if (!has_etcds) return false;
    KVORUM_ASSIGN_OR_RETURN(const auto other, bbolt::OpenFile(database_path_, &logger_));
    KVORUM_ASSIGN_OR_RETURN(const backend::AppliedPosition there, bbolt::PositionOf(*other));
    return there.index > position.index;
  }

  /// Log and database must meet, and what the database has not must be readable to the release.
  absl::Status CheckPosition(const raft::MemoryStorage& log, backend::AppliedPosition position) const {
    const Index applied(position.index);
    if (applied == Index(0) || applied + 1 < log.FirstIndex() || applied > log.LastIndex()) {
      return absl::FailedPreconditionError(
          fmt::format("the database is at log index {}, but the WAL has entries {} to {}: start the member "
                      "once, then migrate again",
                      applied, log.FirstIndex(), log.LastIndex()));
    }
    if (applied == log.LastIndex()) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(const std::vector<raft::Entry> entries,
                            log.Entries(applied + 1, log.LastIndex() + 1, raft::kNoLimit));
    for (const raft::Entry& entry : entries) {
      if (entry.type != raft::EntryType::kNormal || entry.data.empty()) continue;
      if (Reads(entry)) continue;
      return absl::FailedPreconditionError(
          fmt::format("log entry {} is not applied yet, and etcd {} cannot read it: start the member once "
                      "and stop it with SIGTERM",
                      entry.index, Text(options_.target)));
    }
    return absl::OkStatus();
  }

  /// Whether the release knows the entry's kind.
  bool Reads(const raft::Entry& entry) const {
    const std::optional<apply::EntryView> request = apply::ParseEntry(entry.data.view());
    if (const auto v2 = apply::V2RequestOf(entry.data.view(), request)) {
      if (options_.target < kWithoutV2) return true;
      return options_.target == kWithoutV2 && apply::MembershipPutOf(*v2);
    }
    return request && (options_.target >= kWithMembershipRequests || request->kind < kFirstMembershipRequest);
  }

  /// The v2 store is in no database: it is what the newest snapshot and the log behind it say.
  absl::Status ReadV2Store(const raft::MemoryStorage& log, const Cluster& members, Index applied,
                           v2store::Store* store) const {
    apply::V2Tree tree(store, members.local(), members.id(), cluster::kMaxLearners);
    KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, log.GetSnapshot());
    if (!snapshot.empty()) tree.Recover(snapshot, members, logger_);
    KVORUM_RETURN_IF_ERROR(tree.Replay(log, applied));
    if (options_.target < kWithoutV2 || !store->HasUserKeys()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("{} contains v2 keys, and etcd {} does not start with v2 keys: delete them first",
                    options_.data_dir, Text(options_.target)));
  }

  absl::Status ChooseVersions(Cluster* members) {
    const std::optional<Release> before = Parse(members->version());
    if (!before) return absl::OkStatus();
    if (*before > options_.target) {
      if (members->members().size() > 1 && !options_.force) {
        return absl::FailedPreconditionError(fmt::format(
            "the cluster version is {} and there are other members: downgrade the running "
            "cluster first (etcdctl downgrade enable, one release at a time) and let this member run until "
            "its /version shows the lower version, or stop all members and migrate each with --force",
            Text(*before)));
      }
      KVORUM_LOG(logger_, kWarn, "lowering the cluster version", {"from", Text(*before)},
                 {"to", Text(options_.target)});
      members->SetVersion(Text(options_.target) + ".0", Cluster::Persist::kNo);
      lowered_ = true;
    }
    const Release storage = std::min(*before, options_.target);
    if (storage >= kWithStorageVersion) storage_version_ = Text(storage) + ".0";
    return absl::OkStatus();
  }

  absl::Status WriteSnapshot(const Cluster& members, const v2store::Store& v2_store,
                             backend::AppliedPosition position) {
    snap::Snapshotter files(&env_, layout_.snap_dir, &logger_, nullptr);
    return files.Save({.data = Bytes::Copy(v2_store.SaveView()->ToJson()),
                       .metadata = {.conf_state = members.conf_state(),
                                    .index = Index(position.index),
                                    .term = Term(position.term)}});
  }

  absl::Status WriteDatabase(const Cluster& members, backend::Backend& backend,
                             backend::AppliedPosition position) {
    auto view = std::make_unique<backend::ChangedView>(backend.NewReadView());
    KVORUM_ASSIGN_OR_RETURN(backend::ChangedView::Table * meta, view->Change(Bucket::kMeta));
    meta->insert_or_assign(std::string(kConfStateKey), cluster::ToJson(members.conf_state()));
    meta->erase(std::string(kStorageVersionKey));
    if (!storage_version_.empty()) meta->emplace(kStorageVersionKey, storage_version_);
    if (lowered_) {
      KVORUM_ASSIGN_OR_RETURN(backend::ChangedView::Table * cluster, view->Change(Bucket::kCluster));
      cluster->insert_or_assign(std::string(kClusterVersionKey), members.version());
      cluster->erase(std::string(kDowngradeKey));
    }
    return WriteEtcdDatabase(env_, database_path_, std::move(view), position);
  }

  absl::Status NoteSnapshot(Prepared& prepared, const Cluster& members, backend::AppliedPosition position) {
    KVORUM_ASSIGN_OR_RETURN(raft::Storage::InitialState state, prepared.start.log->GetInitialState());
    // A note beyond the commit index would vouch for nothing.
    state.hard_state.commit = std::max(state.hard_state.commit, Index(position.index));
    const wal::Batch batch = {.hard_state = state.hard_state};
    KVORUM_RETURN_IF_ERROR(prepared.wal->Save(std::span(&batch, 1)));
    KVORUM_RETURN_IF_ERROR(prepared.wal->SaveSnapshot(
        {.index = Index(position.index), .term = Term(position.term), .conf_state = members.conf_state()}));
    return prepared.wal->Sync();
  }

  const MigrateOptions& options_;
  Env& env_;
  Logger& logger_;
  const Layout layout_;
  const std::string database_path_;
  bool lowered_ = false;         ///< the cluster version
  std::string storage_version_;  ///< empty: none is written
};

}  // namespace

absl::StatusOr<Release> ReleaseFrom(std::string_view text) {
  constexpr std::string_view kPrefix = "etcd-";
  const std::string_view number = text.starts_with(kPrefix) ? text.substr(kPrefix.size()) : text;
  const std::optional<Release> release = Parse(number);
  if (!release || Text(*release) != number) {
    return absl::InvalidArgumentError(
        fmt::format("wrong target version format, expected \"X.Y\", got \"{}\"", text));
  }
  if (*release < kOldest || *release > kNewest) {
    return absl::InvalidArgumentError(
        fmt::format("target version \"{}\" not supported. Minimal \"{}\", maximal \"{}\"", text,
                    Text(kOldest), Text(kNewest)));
  }
  return *release;
}

absl::Status Migrate(const MigrateOptions& options, Env& env, Logger& logger) {
  return Migration(options, env, logger).Run();
}

}  // namespace kvorum::bootstrap
