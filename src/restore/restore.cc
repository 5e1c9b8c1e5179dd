#include "restore/restore.h"

#include <algorithm>
#include <filesystem>
#include <future>
#include <utility>

#include "apply/revision_times.h"
#include "backend/backend_format.h"
#include "backend/database_file.h"
#include "backend/lmdb_backend.h"
#include "base/arguments.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "bbolt/bbolt.h"
#include "bootstrap/bootstrap.h"
#include "bootstrap/config_check.h"
#include "bootstrap/import.h"
#include "bootstrap/received_database.h"
#include "bootstrap/record_file.h"
#include "cluster/cluster.h"
#include "cluster/v2_store_json.h"
#include "fmt/format.h"
#include "mvcc/record_format.h"
#include "raft/codec.h"
#include "restore/point.h"
#include "restore/wait.h"
#include "snap/snapshotter.h"
#include "v2store/store.h"
#include "wal/wal.h"

namespace kvorum::restore {
namespace {

using backend::Bucket;
using cluster::Cluster;
using raft::Index;
using raft::NodeId;
using raft::Term;

constexpr Term kFirstTerm(1);

/// A tree of the v2 API with other members in it.
absl::StatusOr<std::string> WithMembers(const std::string& v2_keys,
                                        const std::vector<cluster::Member>& members) {
  v2store::Store store(&SystemClock());
  KVORUM_RETURN_IF_ERROR(store.Recover(v2_keys));
  store.Delete("/0/members", /*dir=*/true, /*recursive=*/true);
  store.Delete("/0/removed_members", true, true);
  for (const cluster::Member& member : members) {
    const std::string folder = fmt::format("/0/members/{:x}", member.id.value());
    store.Set(folder + "/raftAttributes", false, cluster::RaftAttributesToJson(member), {});
    store.Set(folder + "/attributes", false, cluster::AttributesToJson({.name = member.name}), {});
  }
  return store.SaveView()->ToJson();
}

/// One member of the new cluster, and the directory that it is to find.
struct NewMember {
  std::string name;
  std::vector<std::string> peer_urls;
  bootstrap::Layout layout;
  bool had_directory = false;
};

absl::StatusOr<std::vector<NewMember>> NewMembersOf(const RestoreOptions& options) {
  if (!options.all_members) {
    return std::vector<NewMember>{{.name = options.name,
                                   .peer_urls = options.advertise_peer_urls,
                                   .layout = bootstrap::LayoutOf(options.data_dir, options.wal_dir)}};
  }
  std::vector<NewMember> members;
  for (const auto& [name, urls] : options.initial_cluster) {
    if (name.find('/') != std::string::npos || name == "." || name == "..")
      return absl::InvalidArgumentError(fmt::format("\"{}\" cannot be the name of a directory", name));
    members.push_back(
        {.name = name,
         .peer_urls = urls,
         .layout = bootstrap::LayoutOf(options.data_dir + "/" + name,
                                       options.wal_dir.empty() ? "" : options.wal_dir + "/" + name)});
  }
  if (members.empty()) return absl::InvalidArgumentError("--initial-cluster names no member");
  return members;
}

/// Makes the database once, in the directory of the first member.
class Restorer {
 public:
  Restorer(const RestoreOptions& options, std::vector<NewMember> made, Env& env, Logger& logger)
      : options_(options),
        env_(env),
        logger_(logger),
        made_(std::move(made)),
        layout_(made_.front().layout) {}

  absl::Status Run() {
    for (NewMember& member : made_) KVORUM_RETURN_IF_ERROR(options_.place ? RemoveData() : Check(&member));
    Log("restoring snapshot");
    absl::Status status = MakeDirectories();
    if (!status.ok() && options_.place) {
      RemoveData().IgnoreError();
      return status;
    }
    if (!status.ok()) {
      // So that the command can be given again, with another point or more room.
      for (const NewMember& member : made_) TakeBack(member).IgnoreError();
      return status;
    }
    for (const NewMember& member : made_) {
      if (options_.place) break;
      KVORUM_RETURN_IF_ERROR(env_.RemoveFile(member.layout.restoring));
      KVORUM_RETURN_IF_ERROR(env_.SyncDirectory(member.layout.data_dir));
    }
    Log("restored snapshot");
    return absl::OkStatus();
  }

 private:
  void Log(std::string_view message) {
    for (const NewMember& member : made_) {
      const bootstrap::Layout& layout = member.layout;
      KVORUM_LOG(logger_, kInfo, message, {"path", options_.source.place}, {"wal-dir", layout.wal_dir},
                 {"data-dir", layout.data_dir}, {"snap-dir", layout.snap_dir},
                 {"backend-dir", layout.backend_dir});
    }
  }

  absl::Status RemoveData() {
    KVORUM_RETURN_IF_ERROR(env_.RemoveTree(layout_.wal_dir));
    KVORUM_RETURN_IF_ERROR(env_.RemoveTree(layout_.backend_dir));
    return env_.RemoveTree(layout_.snap_dir);
  }

  /// Keeps a member from starting on what is half made, and tells the next restore that all here is its own:
  /// the file names the directory of the log. With a place, the member's identity does the same.
  absl::Status Claim(const bootstrap::Layout& layout) {
    KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(layout.data_dir));
    KVORUM_ASSIGN_OR_RETURN(const auto file, env_.OpenForWriting(layout.restoring, Env::Create::kTruncate));
    KVORUM_ASSIGN_OR_RETURN(locks_.emplace_back(), env_.LockFile(layout.restoring));
    KVORUM_RETURN_IF_ERROR(file->Append(std::filesystem::absolute(layout.wal_dir).native()));
    KVORUM_RETURN_IF_ERROR(file->Sync());
    return env_.SyncDirectory(layout.data_dir);
  }

  absl::Status TakeBack(const NewMember& member) {
    KVORUM_RETURN_IF_ERROR(env_.RemoveTree(member.layout.wal_dir));
    KVORUM_RETURN_IF_ERROR(env_.RemoveTree(member.layout.member_dir));
    KVORUM_RETURN_IF_ERROR(env_.SyncDirectory(member.layout.data_dir));
    return env_.RemoveTree(member.had_directory ? member.layout.restoring : member.layout.data_dir);
  }

  absl::Status RemoveUnfinished(const bootstrap::Layout& layout) {
    const absl::StatusOr<std::string> wal_dir = env_.ReadFile(layout.restoring);
    if (absl::IsNotFound(wal_dir.status())) return absl::OkStatus();
    KVORUM_RETURN_IF_ERROR(wal_dir.status());
    // It may be under way.
    KVORUM_ASSIGN_OR_RETURN(const auto lock, env_.LockFile(layout.restoring));
    const bool has_same_log = *wal_dir == std::filesystem::absolute(layout.wal_dir).native();
    return TakeBack({.layout = bootstrap::LayoutOf(layout.data_dir, has_same_log ? layout.wal_dir : ""),
                     .had_directory = true});
  }

  absl::Status MakeDirectories() {
    for (const NewMember& member : made_) {
      if (!options_.place) KVORUM_RETURN_IF_ERROR(Claim(member.layout));
    }
    KVORUM_RETURN_IF_ERROR(options_.goal ? RebuildDatabase() : CopyDatabase());
    for (const NewMember& member : made_) {
      if (&member != &made_.front()) KVORUM_RETURN_IF_ERROR(ShareDatabase(member.layout));
      KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(member.layout.snap_dir));
      KVORUM_RETURN_IF_ERROR(bootstrap::WriteOrigin(env_, member.layout.member_dir, origin_));
      KVORUM_RETURN_IF_ERROR(WriteSnapshot(member));
      KVORUM_RETURN_IF_ERROR(WriteLog(member));
    }
    return absl::OkStatus();
  }

  absl::Status Check(NewMember* member) {
    bootstrap::Options configuration;
    configuration.name = member->name;
    configuration.initial_cluster = options_.initial_cluster;
    configuration.advertise_peer_urls = member->peer_urls;
    KVORUM_RETURN_IF_ERROR(bootstrap::CheckConfiguration(configuration));
    const bootstrap::Layout& layout = member->layout;
    KVORUM_RETURN_IF_ERROR(RemoveUnfinished(layout));
    KVORUM_ASSIGN_OR_RETURN(member->had_directory, env_.Exists(layout.data_dir));
    if (member->had_directory) {
      const absl::StatusOr<std::vector<std::string>> names = env_.ListDirectory(layout.data_dir);
      // A new volume has this one.
      if (!names.ok() || !(names->empty() || *names == std::vector<std::string>{"lost+found"})) {
        return absl::AlreadyExistsError(
            fmt::format("data-dir \"{}\" not empty or could not be read", layout.data_dir));
      }
    }
    KVORUM_ASSIGN_OR_RETURN(const bool has_wal_dir, env_.Exists(layout.wal_dir));
    if (has_wal_dir) {
      return absl::AlreadyExistsError(fmt::format("wal-dir \"{}\" exists", layout.wal_dir));
    }
    return absl::OkStatus();
  }

  MemberId IdOf(const NewMember& member) const {
    return std::ranges::find(members_, member.name, &cluster::Member::name)->id;
  }

  void MakeMembers(const std::string& token) {
    std::vector<MemberId> ids;
    for (const auto& [name, urls] : options_.initial_cluster) {
      const cluster::Member member = {
          .id = cluster::MemberIdOf(urls, token), .peer_urls = urls, .name = name};
      ids.push_back(member.id);
      members_.push_back(member);
    }
    std::sort(members_.begin(), members_.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
    cluster_id_ = cluster::ClusterIdOf(std::move(ids));
    if (const std::optional<bootstrap::Place>& place = options_.place) {
      members_ = {{.id = place->id, .peer_urls = options_.advertise_peer_urls, .name = options_.name}};
      cluster_id_ = place->cluster;
    }
    position_ = {.index = members_.size(), .term = kFirstTerm.value()};
    for (const cluster::Member& member : members_) {
      conf_state_.voters.emplace_back(member.id.value());
      KVORUM_LOG(logger_, kInfo, "added member", LogField::Id("cluster-id", cluster_id_.value()),
                 LogField::Id("local-member-id", IdOf(made_.front()).value()),
                 LogField::Id("added-peer-id", member.id.value()),
                 {"added-peer-peer-urls", member.peer_urls});
    }
  }

  /// While the file's sum is computed, which takes as long as the copy: a log, without which nothing starts
  /// from the directory, is only written where it fits.
  absl::Status CopyDatabase() {
    // Each of its records has a checksum.
    KVORUM_ASSIGN_OR_RETURN(const bool is_ours, backend::IsDatabaseFile(options_.source.place));
    if (is_ours) return WriteDatabase();
    KVORUM_RETURN_IF_ERROR(CheckHasSum(env_, options_.source.place, options_.sum_check));
    std::future<absl::Status> sum = std::async(
        std::launch::async, [this] { return CheckSum(env_, options_.source.place, options_.sum_check); });
    const absl::Status written = WriteDatabase();
    const absl::Status fits = sum.get();
    return fits.ok() ? written : fits;  // the cause of whatever else is wrong
  }

  absl::Status WriteDatabase() {
    KVORUM_ASSIGN_OR_RETURN(auto content, bootstrap::OpenReceivedDatabase(options_.source.place, &logger_));
    KVORUM_RETURN_IF_ERROR(bootstrap::CheckUsable(*content, options_.source.place));
    KVORUM_ASSIGN_OR_RETURN(const auto index,
                            content->Get(backend::Bucket::kMeta, backend::kConsistentIndexKey));
    if (!content->file().empty() && !index)
      return absl::FailedPreconditionError(fmt::format("{} is an empty database", options_.source.place));
    MakeMembers(options_.initial_cluster_token);
    KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(layout_.snap_dir));
    KVORUM_ASSIGN_OR_RETURN(const uint64_t bytes, env_.FileSize(options_.source.place));
    backend::LmdbOptions options{.directory = layout_.backend_dir,
                                 .map_size_bytes = backend::LmdbOptions::MapSizeFor(bytes),
                                 .replace_step_bytes = backend::LmdbOptions::kQuickStepBytes,
                                 .takes_files = false,
                                 .compression = options_.compression,
                                 .logger = &logger_};
    KVORUM_ASSIGN_OR_RETURN(const auto database, backend::OpenLmdbBackend(std::move(options)));
    KVORUM_RETURN_IF_ERROR(
        WaitFor([&](Done done) { database->Replace(std::move(content), position_, std::move(done)); }));
    KVORUM_RETURN_IF_ERROR(Adapt(*database));
    return database->Close();
  }

  /// The database stays where it stands in its log, and the new cluster's begins there.
  absl::Status RebuildDatabase() {
    return RebuildPoint(
        options_.source, {.goal = *options_.goal, .compression = options_.compression}, layout_.backend_dir,
        env_, logger_, [this](backend::Backend& database, const Reached& reached) {
          rebuilt_ = reached;
          // The old cluster may still be running: without a token that was chosen the new one
          // gets ids of its own, the same ones in each of its members' directories.
          MakeMembers(options_.has_own_ids
                          ? fmt::format("restored-{:x}-{}", reached.cluster.value(), reached.position.index)
                          : options_.initial_cluster_token);
          position_ = reached.position;
          // etcd 3.4 keeps none in its database.
          position_.term = std::max(position_.term, kFirstTerm.value());
          return Adapt(database);
        });
  }

  absl::Status ShareDatabase(const bootstrap::Layout& with) {
    const std::string from = fmt::format("{}/{}", layout_.backend_dir, backend::kDataFile);
    const std::string to = fmt::format("{}/{}", with.backend_dir, backend::kDataFile);
    KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(with.backend_dir));
    std::error_code error;
    if (!std::filesystem::copy_file(from, to, error))
      return absl::InternalError(fmt::format("cannot copy {} to {}: {}", from, to, error.message()));
    KVORUM_ASSIGN_OR_RETURN(const auto file, env_.OpenForWriting(to, Env::Create::kNever));
    KVORUM_RETURN_IF_ERROR(file->Sync());
    return env_.SyncDirectory(with.backend_dir);
  }

  /// Makes it the database of the new cluster.
  absl::Status Adapt(backend::Backend& database) {
    database.BeginEntry();
    absl::Status changed = ChangeDatabase(database);
    database.EndEntry(position_);
    return changed;
  }

  /// Tells this point from others. Members that have compacted differently may still be restored together.
  absl::Status NameOrigin(backend::ReadView& view, int64_t revision) {
    uint32_t sum = 0;
    KVORUM_RETURN_IF_ERROR(view.Scan(Bucket::kKey, mvcc::RevisionKey({.main = revision}).view(), {},
                                     [&sum](std::string_view, std::string_view value) {
                                       sum = Crc32c(sum, value);
                                       return true;
                                     }));
    origin_ = fmt::format("revision {} ({:08x})", revision, sum);
    if (options_.bump_revision > 0) origin_ += fmt::format(" plus {}", options_.bump_revision);
    if (rebuilt_) origin_ += fmt::format(" at log entry {}", position_.index);
    return absl::OkStatus();
  }

  absl::Status ChangeDatabase(backend::Backend& database) {
    const std::unique_ptr<backend::ReadView> view = database.NewReadView();
    KVORUM_ASSIGN_OR_RETURN(int64_t revision, archive::RevisionOf(*view));
    KVORUM_RETURN_IF_ERROR(NameOrigin(*view, revision));
    apply::RevisionTimes times(&database);
    KVORUM_RETURN_IF_ERROR(times.Load(revision, nullptr));
    times.Interrupt(revision);
    for (const Bucket bucket : {Bucket::kMembers, Bucket::kMembersRemoved}) {
      KVORUM_RETURN_IF_ERROR(view->Scan(bucket, {}, {}, [&](std::string_view key, std::string_view) {
        database.Delete(bucket, key);
        return true;
      }));
    }
    Cluster members(IdOf(made_.front()), cluster_id_, &database);
    for (const cluster::Member& member : members_) members.AddMember(member, Cluster::Persist::kYes);
    database.Put(Bucket::kMeta, "confState", Bytes::Copy(cluster::ToJson(conf_state_)));
    if (options_.bump_revision > 0) {
      const int64_t bumped = revision < options_.bump_to
                                 ? options_.bump_to
                                 : revision + static_cast<int64_t>(options_.bump_revision);
      KVORUM_LOG(logger_, kInfo, "bumping latest revision", {"latest-revision", revision},
                 {"bump-amount", bumped - revision}, {"new-latest-revision", bumped});
      revision = bumped;
      database.Put(Bucket::kKey, mvcc::RevisionKey({.main = revision}).view(), Bytes::Copy(""));
    }
    if (options_.mark_compacted) {
      KVORUM_LOG(logger_, kInfo, "marking revision compacted", {"revision", revision});
      database.Put(Bucket::kMeta, mvcc::kScheduledCompactKey,
                   Bytes::Copy(mvcc::RevisionKey({.main = revision}).view()));
    }
    return absl::OkStatus();
  }

  absl::Status WriteSnapshot(const NewMember& of) {
    // As a member of any release would have written it: etcd 3.4 and 3.5 take the members from here.
    Cluster members(IdOf(of), cluster_id_, nullptr);
    for (const cluster::Member& member : members_) members.AddMember(member, Cluster::Persist::kNo);
    snap::Snapshotter files(&env_, of.layout.snap_dir, &logger_, nullptr);
    const bool has_v2_keys = rebuilt_ && !rebuilt_->v2_keys.empty();
    KVORUM_ASSIGN_OR_RETURN(const std::string data, has_v2_keys ? WithMembers(rebuilt_->v2_keys, members_)
                                                                : cluster::V2StoreJson(members));
    return files.Save(
        {.data = Bytes::Copy(data),
         .metadata = {
             .conf_state = conf_state_, .index = Index(position_.index), .term = Term(position_.term)}});
  }

  absl::Status WriteLog(const NewMember& of) {
    std::vector<raft::Entry> entries;
    // A database that stands further on has them from its snapshot.
    for (const cluster::Member& member : rebuilt_ ? std::vector<cluster::Member>() : members_) {
      const raft::ConfChange change = {.node_id = NodeId(member.id.value()),
                                       .context = Bytes::Copy(cluster::ToJson(member))};
      entries.push_back({.type = raft::EntryType::kConfChange,
                         .term = kFirstTerm,
                         .index = Index(entries.size() + 1),
                         .data = Bytes::Copy(raft::Encode(change))});
    }
    wal::Options options = {.env = &env_, .logger = &logger_};
    KVORUM_ASSIGN_OR_RETURN(
        const auto log,
        wal::Wal::Create(of.layout.wal_dir, {.node_id = IdOf(of).value(), .cluster_id = cluster_id_.value()},
                         options));
    const wal::SnapshotRecord record = {
        .index = Index(position_.index), .term = Term(position_.term), .conf_state = conf_state_};
    const wal::Batch batch = {.hard_state = {.term = Term(position_.term),
                                             .vote = NodeId(members_.front().id.value()),
                                             .commit = Index(position_.index)},
                              .entries = entries,
                              .snapshot = rebuilt_ ? &record : nullptr};
    KVORUM_RETURN_IF_ERROR(log->Save(std::span(&batch, 1)));
    if (!rebuilt_) KVORUM_RETURN_IF_ERROR(log->SaveSnapshot(record));
    return log->Sync();
  }

  const RestoreOptions& options_;
  Env& env_;
  Logger& logger_;
  std::vector<NewMember> made_;
  const bootstrap::Layout layout_;        ///< of the first
  std::vector<cluster::Member> members_;  ///< by id
  std::vector<std::unique_ptr<FileLock>> locks_;
  std::string origin_;
  ClusterId cluster_id_;
  raft::ConfState conf_state_;
  backend::AppliedPosition position_;  ///< behind the entries that add the members
  std::optional<archive::Rebuilt> rebuilt_;
};

}  // namespace

absl::StatusOr<std::map<std::string, std::vector<std::string>>> ParseInitialCluster(std::string_view text) {
  std::map<std::string, std::vector<std::string>> cluster;
  for (const std::string& part : SplitList(text)) {
    const size_t equals = part.find('=');
    if (equals == std::string::npos || equals == 0 || part.find("://", equals) == std::string::npos) {
      return absl::InvalidArgumentError(
          fmt::format("empty or malformed URL of a name in --initial-cluster: \"{}\"", part));
    }
    cluster[part.substr(0, equals)].push_back(part.substr(equals + 1));
  }
  return cluster;
}

absl::Status Restore(const RestoreOptions& options, Env& env, Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<NewMember> members, NewMembersOf(options));
  return Restorer(options, std::move(members), env, logger).Run();
}

}  // namespace kvorum::restore
