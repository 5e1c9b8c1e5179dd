#include "operations/restore/source.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/file_state.h"
#include "base/status.h"
#include "consensus/snap/snapshotter.h"
#include "consensus/wal/segments.h"
#include "consensus/wal/wal.h"
#include "fmt/format.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/import.h"
#include "operations/bootstrap/received_database.h"
#include "store/backend/backend_format.h"
#include "store/bbolt/appendix.h"
#include "store/bbolt/bbolt.h"
#include "store/mvcc/stored_revision.h"

namespace kvorum::restore {
namespace {

/// A shared lock: conflicts with a member's lock, but not with other readers. Needs no write permission.
class ReadLock final : public FileLock {
 public:
  explicit ReadLock(const std::string& path) : descriptor_(open(path.c_str(), O_RDONLY | O_CLOEXEC)) {}
  ~ReadLock() override {
    if (descriptor_ >= 0) close(descriptor_);
  }
  ReadLock(const ReadLock&) = delete;
  ReadLock& operator=(const ReadLock&) = delete;

  /// Returns false if another process holds a conflicting lock. Returns true if the file is missing or the
  /// file system has no locks, because then no process can hold one.
  bool Take() const {
    struct flock whole_file = {};
    whole_file.l_type = F_RDLCK;
    return fcntl(descriptor_, F_OFD_SETLK, &whole_file) == 0 || (errno != EAGAIN && errno != EACCES);
  }

 private:
  const int descriptor_;
};

/// Whether the names are those of the folder `member` itself, rather than of a data directory.
bool IsMemberFolder(const std::vector<std::string>& names) {
  return !std::ranges::contains(names, "member") && std::ranges::contains(names, "snap") &&
         (std::ranges::contains(names, "wal") || std::ranges::contains(names, "backend"));
}

bootstrap::Layout LayoutIn(Env& env, const std::string& path) {
  const bool is_member_folder = IsMemberFolder(env.ListDirectory(path).value_or(std::vector<std::string>()));
  return bootstrap::LayoutOf(path, "", is_member_folder ? path : "");
}

class DirectoryOpener {
 public:
  DirectoryOpener(const std::string& path, const Ports& ports, FileOpener open_file)
      : ports_(ports),
        open_file_(std::move(open_file)),
        env_(ports.env),
        layout_(LayoutIn(ports.env, path)),
        wal_{.env = &env_, .logger = &ports.logger} {}

  absl::StatusOr<Stored> Run() {
    KVORUM_ASSIGN_OR_RETURN(auto locks, Lock());
    KVORUM_ASSIGN_OR_RETURN(const std::vector<wal::SnapshotRecord> noted,
                            wal::ValidSnapshots(layout_.wal_dir, wal_));
    if (noted.empty())
      return absl::DataLossError(fmt::format("the beginning of the WAL in {} is missing", layout_.wal_dir));
    KVORUM_ASSIGN_OR_RETURN(Stored stored, OpenDatabase(noted.back().index));
    stored.locks = std::move(locks);
    stored.member_dir = layout_.member_dir;
    KVORUM_ASSIGN_OR_RETURN(identity_file_, ReadIdentity());
    KVORUM_RETURN_IF_ERROR(ReadLog(noted, stored));
    KVORUM_RETURN_IF_ERROR(CheckOwner(stored));
    return stored;
  }

 private:
  /// Also locks the last WAL segment, because etcd locks only its WAL files.
  absl::StatusOr<std::vector<std::unique_ptr<FileLock>>> Lock() {
    KVORUM_ASSIGN_OR_RETURN(const bool is_unfinished, env_.Exists(layout_.restoring));
    if (is_unfinished)
      return absl::FailedPreconditionError(
          fmt::format("the restore into {} did not complete", layout_.data_dir));
    const absl::StatusOr<std::vector<wal::Segment>> segments =
        wal::ListSegments(env_, layout_.wal_dir, NullLogger());
    if (absl::IsNotFound(segments.status()) || (segments.ok() && segments->empty())) {
      return absl::NotFoundError(
          fmt::format("there is no WAL in {}; if the member used --wal-dir, create a symbolic link to that "
                      "directory at this path",
                      layout_.wal_dir));
    }
    KVORUM_RETURN_IF_ERROR(segments.status());
    std::vector<std::unique_ptr<FileLock>> locks;
    for (const std::string& path :
         {layout_.member_dir + "/kvorum.lock", layout_.wal_dir + "/" + segments->back().name}) {
      auto lock = std::make_unique<ReadLock>(path);
      if (!lock->Take())
        return absl::UnavailableError(
            fmt::format("the data directory {} is in use by another process", layout_.data_dir));
      locks.push_back(std::move(lock));
    }
    return locks;
  }

  absl::StatusOr<recovery::IdentityRecord> ReadIdentity() const {
    bootstrap::Options options;
    options.data_dir = layout_.data_dir;
    options.wal = wal_;
    KVORUM_ASSIGN_OR_RETURN(const auto record, bootstrap::IdentityFile::Open(options, layout_.member_dir));
    return record->Get();
  }

  absl::StatusOr<Stored> OpenDatabase(raft::Index snapshot) {
    const std::string of_etcd = fmt::format("{}/{}", layout_.snap_dir, snap::kEtcdDatabaseName);
    KVORUM_ASSIGN_OR_RETURN(const bool is_etcds, env_.Exists(of_etcd));
    KVORUM_ASSIGN_OR_RETURN(
        Stored stored,
        open_file_(is_etcds ? of_etcd : fmt::format("{}/{}", layout_.backend_dir, backend::kDataFile)));
    // The member may have stopped before it installed the database that it received from the leader.
    const std::string received = fmt::format("{}/{}", layout_.snap_dir, snap::DatabaseName(snapshot));
    KVORUM_ASSIGN_OR_RETURN(const bool has_newer,
                            stored.position.index < snapshot.value() ? env_.Exists(received) : false);
    return has_newer ? open_file_(received) : std::move(stored);
  }

  /// Returns the newest snapshot whose file is intact. Only the v2 keys are stored nowhere else.
  absl::StatusOr<raft::Snapshot> FindSnapshot(const std::vector<wal::SnapshotRecord>& noted) {
    absl::Status lost;
    for (auto record = noted.rbegin(); record != noted.rend() && record->index > raft::Index(0); ++record) {
      const std::string path =
          fmt::format("{}/{}", layout_.snap_dir, snap::FileName(record->term, record->index));
      const absl::StatusOr<std::string> content = env_.ReadFile(path);
      absl::StatusOr<raft::Snapshot> snapshot = content.ok() ? snap::DecodeFile(*content) : content.status();
      if (!CallsForRepair(AbsentIsCorrupt(snapshot.status()))) return snapshot;
      lost.Update(absl::DataLossError(bootstrap::Annotated(snapshot.status(), path).message()));
    }
    if (lost.ok()) return raft::Snapshot();
    const wal::SnapshotRecord& newest = noted.back();
    if (!newest.conf_state || identity_file_.peers.value_or(recovery::Peers()).has_v2_keys)
      return noted.front().index == raft::Index(0) ? absl::StatusOr<raft::Snapshot>(raft::Snapshot()) : lost;
    KVORUM_LOG(ports_.logger, kWarn, "continuing without a snapshot file", {"error", lost});
    return raft::Snapshot{
        .data = {},
        .metadata = {.conf_state = *newest.conf_state, .index = newest.index, .term = newest.term}};
  }

  absl::Status ReadLog(const std::vector<wal::SnapshotRecord>& noted, Stored& stored) {
    KVORUM_ASSIGN_OR_RETURN(raft::Snapshot snapshot, FindSnapshot(noted));
    const wal::SnapshotRecord start{
        .index = snapshot.metadata.index, .term = snapshot.metadata.term, .conf_state = {}};
    KVORUM_ASSIGN_OR_RETURN(wal::Recovered read, wal::ReadOnly(layout_.wal_dir, start, wal_));
    stored.cluster = ClusterId(read.metadata.cluster_id);
    stored.member = MemberId(read.metadata.node_id);
    stored.log = std::make_unique<raft::MemoryStorage>();
    if (!snapshot.empty()) KVORUM_RETURN_IF_ERROR(stored.log->ApplySnapshot(std::move(snapshot)));
    stored.log->SetHardState(read.hard_state);
    stored.log->Append(std::move(read.entries));
    if (read.hard_state.commit <= stored.log->LastIndex()) return absl::OkStatus();
    return absl::DataLossError(
        fmt::format("the WAL in {} ends at index {}, but entries up to {} were committed", layout_.wal_dir,
                    stored.log->LastIndex(), read.hard_state.commit));
  }

  /// Checks that the WAL and the database belong to the same member. The identity file may be missing or left
  /// over from an earlier member, and a new member's database may not list that member yet.
  absl::Status CheckOwner(const Stored& stored) const {
    const std::string owner = fmt::format("{:x}", stored.member.value());
    bool has_members = false;
    bool is_known = identity_file_.id == stored.member;
    for (const backend::Bucket bucket : {backend::Bucket::kMembers, backend::Bucket::kMembersRemoved}) {
      KVORUM_RETURN_IF_ERROR(stored.view->Scan(bucket, {}, {}, [&](std::string_view id, std::string_view) {
        has_members = true;
        is_known = is_known || id == owner;
        return true;
      }));
    }
    if (is_known || (!has_members && identity_file_.id == MemberId(0))) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("the WAL in {} belongs to member {}, which is not in the database's member list",
                    layout_.wal_dir, owner));
  }

  const Ports& ports_;
  const FileOpener open_file_;
  Env& env_;
  const bootstrap::Layout layout_;
  const wal::Options wal_;
  recovery::IdentityRecord identity_file_;
};

/// Empty if the file has no v2 keys that belong to its database.
absl::StatusOr<std::string> ReadV2Tree(const Stored& stored, const std::string& path, const Ports& ports) {
  KVORUM_ASSIGN_OR_RETURN(std::optional<bbolt::Appendix> appendix, bbolt::ReadAppendix(ports.env, path));
  if (!appendix) return "";
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, mvcc::StoredRevision(*stored.view));
  std::string_view problem;
  // etcd keeps the end of a restored file until its database grows.
  if (appendix->index != stored.position.index || appendix->revision != revision) {
    problem = "ignoring the v2 keys in this file, because the database has changed since the snapshot";
  } else if (!appendix->v2_tree) {
    problem = "ignoring the v2 keys in this file, because they are corrupt";
  } else if (appendix->v2_tree->empty()) {
    problem = "this snapshot lacks the cluster's v2 keys, because its creator was not allowed to read them";
  } else {
    return *std::move(appendix->v2_tree);
  }
  KVORUM_LOG(ports.logger, kWarn, problem, {"path", path});
  return "";
}

}  // namespace

absl::StatusOr<SourceKind> KindOf(Env& env, const std::string& place) {
  if (place.contains("://")) return SourceKind::kArchive;
  KVORUM_ASSIGN_OR_RETURN(const bool exists, env.Exists(place));
  if (!exists) return SourceKind::kArchive;
  const absl::StatusOr<std::vector<std::string>> names = env.ListDirectory(place);
  if (absl::IsNotFound(names.status())) return SourceKind::kFile;
  KVORUM_RETURN_IF_ERROR(names.status());
  const bool is_of_member = std::ranges::contains(*names, "member") ||
                            std::ranges::contains(*names, "restoring") || IsMemberFolder(*names);
  return is_of_member ? SourceKind::kDirectory : SourceKind::kArchive;
}

absl::StatusOr<Stored> OpenFile(const std::string& path, const Ports& ports) {
  KVORUM_ASSIGN_OR_RETURN(auto view, bootstrap::OpenReceivedDatabase(path, &ports.logger));
  return StoredOf(std::move(view), path, ports);
}

absl::StatusOr<Stored> StoredOf(std::unique_ptr<backend::ReadView> view, const std::string& path,
                                const Ports& ports) {
  Stored stored{.view = std::move(view)};
  KVORUM_RETURN_IF_ERROR(bootstrap::CheckUsable(*stored.view, path));
  KVORUM_ASSIGN_OR_RETURN(stored.position, bbolt::PositionOf(*stored.view));
  KVORUM_ASSIGN_OR_RETURN(stored.file_bytes, ports.env.FileSize(path));
  if (stored.position.index == 0) return stored;
  if (stored.view->file().empty()) {
    KVORUM_ASSIGN_OR_RETURN(stored.v2_tree, ReadV2Tree(stored, path, ports));
  }
  KVORUM_RETURN_IF_ERROR(stored.log->ApplySnapshot(
      {.data = Bytes::Copy(stored.v2_tree),
       .metadata = {.conf_state = {},
                    .index = raft::Index(stored.position.index),
                    .term = raft::Term(std::max<uint64_t>(stored.position.term, 1))}}));
  return stored;
}

absl::StatusOr<Stored> OpenDirectory(const std::string& path, const Ports& ports, FileOpener open_file) {
  if (!open_file) open_file = [&ports](const std::string& file) { return OpenFile(file, ports); };
  return DirectoryOpener(path, ports, std::move(open_file)).Run();
}

}  // namespace kvorum::restore
