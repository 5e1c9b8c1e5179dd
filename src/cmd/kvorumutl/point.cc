#include "cmd/kvorumutl/point.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "archive/catalog.h"
#include "archive/moments.h"
#include "backend/lmdb_backend.h"
#include "base/hex.h"
#include "base/status.h"
#include "bbolt/bbolt.h"
#include "cmd/kvorumutl/snapshot_file.h"
#include "fmt/format.h"
#include "snap/snapshotter.h"
#include "v2store/store.h"

namespace kvorum::utl {
namespace {

/// The entries that a log has behind a position. A member notes late that an entry is committed, so after a
/// crash the last acknowledged writes lie behind its commit index.
absl::StatusOr<archive::LogPart> EntriesAfter(const raft::MemoryStorage& log, uint64_t index,
                                              Logger& logger) {
  archive::LogPart part;
  KVORUM_ASSIGN_OR_RETURN(const raft::Storage::InitialState state, log.GetInitialState());
  const raft::Index begin = std::max(raft::Index(index + 1), log.FirstIndex());
  if (begin > log.LastIndex()) return part;
  if (state.hard_state.commit < log.LastIndex()) {
    KVORUM_LOG(
        logger, kWarn,
        "the log ends with writes that may or may not have been acknowledged; --to-index leaves them out",
        {"certain-up-to-index", std::max(index, state.hard_state.commit.value())},
        {"last-index", log.LastIndex().value()});
  }
  KVORUM_ASSIGN_OR_RETURN(part.entries, log.Entries(begin, log.LastIndex() + 1, raft::kNoLimit));
  part.marks.push_back({.index = part.entries.back().index.value(), .revision = 0, .unix_ms = 0});
  return part;
}

}  // namespace

absl::StatusOr<archive::Beginning> PointSource::Open(const archive::Goal& goal) {
  goal_ = goal;
  if (env_.Exists(place_ + "/member")) return OpenDirectory();
  if (place_.find("://") == std::string::npos && env_.Exists(place_) && !env_.ListDirectory(place_).ok()) {
    return OpenFile();
  }
  return OpenArchive();
}

absl::StatusOr<archive::Beginning> PointSource::OpenArchive() {
  KVORUM_ASSIGN_OR_RETURN(target_, archive::OpenTarget(place_, &env_));
  KVORUM_ASSIGN_OR_RETURN(folder_, FindCluster(*target_, cluster_));
  KVORUM_ASSIGN_OR_RETURN(archive::Beginning beginning,
                          archive::BeginningOf(*target_, folder_, goal_, env_, scratch_));
  map_size_bytes_ = backend::LmdbOptions::MapSizeFor(beginning.database_bytes);
  return beginning;
}

absl::Status PointSource::CheckNoGap(uint64_t index, int64_t revision) const {
  if (target_ == nullptr || goal_.index || goal_.revision) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const archive::Catalog catalog, archive::ReadCatalog(*target_, folder_));
  const auto is_behind = [&](const archive::LogPiece& piece) { return piece.last.index > index; };
  if (!catalog.After(index).empty() || std::ranges::none_of(catalog.log, is_behind)) return absl::OkStatus();
  return absl::OutOfRangeError(
      fmt::format("the archive has a gap after log entry {}. To restore the last state before the gap, use "
                  "--to-revision {}",
                  index, revision));
}

absl::StatusOr<archive::Beginning> PointSource::OpenFile() {
  KVORUM_RETURN_IF_ERROR(CheckSumIfAny(env_, place_, logger_));
  archive::Beginning beginning;
  KVORUM_ASSIGN_OR_RETURN(beginning.database, bbolt::OpenFile(place_, &logger_));
  KVORUM_ASSIGN_OR_RETURN(beginning.position, bbolt::PositionOf(*beginning.database));
  KVORUM_ASSIGN_OR_RETURN(const uint64_t bytes, env_.FileSize(place_));
  map_size_bytes_ = backend::LmdbOptions::MapSizeFor(bytes);
  if (goal_.unix_ms)
    return absl::OutOfRangeError("a snapshot file does not say when revisions were made: use --to-revision");
  // A file says who is in its cluster, and nothing else that a log's snapshot does.
  beginning.log = std::make_unique<raft::MemoryStorage>();
  if (beginning.position.index > 0) {
    KVORUM_RETURN_IF_ERROR(beginning.log->ApplySnapshot(
        {.data = {},
         .metadata = {.conf_state = {},
                      .index = raft::Index(beginning.position.index),
                      .term = raft::Term(std::max<uint64_t>(beginning.position.term, 1))}}));
  }
  beginning.next = [] { return std::nullopt; };
  KVORUM_RETURN_IF_ERROR(CutBackTo(&beginning));
  return beginning;
}

absl::StatusOr<archive::Beginning> PointSource::OpenDirectory() {
  bootstrap::Options restart;
  restart.data_dir = place_;
  restart.wal = {.env = &env_, .logger = &logger_};
  KVORUM_ASSIGN_OR_RETURN(prepared_, bootstrap::Prepare(restart));
  archive::Beginning beginning;
  beginning.cluster = prepared_.start.cluster_id;
  const std::string of_etcd = fmt::format("{}/{}", prepared_.layout.snap_dir, snap::kEtcdDatabaseName);
  if (env_.Exists(of_etcd)) {
    KVORUM_ASSIGN_OR_RETURN(beginning.database, bbolt::OpenFile(of_etcd, &logger_));
    KVORUM_ASSIGN_OR_RETURN(beginning.position, bbolt::PositionOf(*beginning.database));
    KVORUM_ASSIGN_OR_RETURN(const uint64_t bytes, env_.FileSize(of_etcd));
    map_size_bytes_ = backend::LmdbOptions::MapSizeFor(bytes);
  } else {
    const std::string data = prepared_.layout.backend_dir + "/data.mdb";
    KVORUM_ASSIGN_OR_RETURN(const uint64_t bytes, env_.FileSize(data));
    map_size_bytes_ = 2 * bytes;
    KVORUM_ASSIGN_OR_RETURN(backend_,
                            backend::OpenLmdbBackend(
                                {.directory = prepared_.layout.backend_dir,
                                 .map_size_bytes = std::max(backend::LmdbOptions().map_size_bytes, 2 * bytes),
                                 .logger = &logger_}));
    beginning.database = backend_->NewReadView();
    beginning.position = backend_->applied();
  }
  if (goal_.index && *goal_.index < beginning.position.index) {
    return absl::OutOfRangeError(
        fmt::format("the database is already at log entry {}: to go further back in a data directory, use "
                    "--to-revision or --to-time",
                    beginning.position.index));
  }
  if (goal_.unix_ms) KVORUM_RETURN_IF_ERROR(FindRevision(prepared_.layout.member_dir + "/moments"));
  KVORUM_ASSIGN_OR_RETURN(archive::LogPart rest,
                          EntriesAfter(*prepared_.start.log, beginning.position.index, logger_));
  beginning.next = [rest = std::move(rest)]() mutable -> std::optional<archive::LogPart> {
    if (rest.entries.empty()) return std::nullopt;
    return std::exchange(rest, {});
  };
  beginning.log = std::move(prepared_.start.log);
  KVORUM_RETURN_IF_ERROR(CutBackTo(&beginning));
  return beginning;
}

absl::Status PointSource::FindRevision(const std::string& moments_path) {
  const archive::Moments moments(&env_, moments_path, &logger_);
  const std::optional<int64_t> revision =
      moments.RevisionAt(WallTime(std::chrono::milliseconds(*std::exchange(goal_.unix_ms, std::nullopt))));
  if (!revision) {
    return absl::OutOfRangeError("the data directory has no record of that time: use --to-revision");
  }
  if (*revision != INT64_MAX) goal_.revision = revision;
  return absl::OkStatus();
}

absl::Status PointSource::CutBackTo(archive::Beginning* beginning) const {
  if (goal_.index || !goal_.revision) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const int64_t now, archive::RevisionOf(*beginning->database));
  if (*goal_.revision >= now) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(beginning->database,
                          archive::CutBack(std::move(beginning->database), *goal_.revision));
  return absl::OkStatus();
}

absl::StatusOr<std::string> FindCluster(archive::Target& target, const std::string& wanted) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<std::string> folders, archive::ListClusters(target));
  if (folders.empty()) return absl::NotFoundError("there is no archive at this location");
  if (wanted.empty() && folders.size() == 1) return folders[0];
  const std::optional<uint64_t> id = ParseHex(wanted);
  const std::string folder = id ? archive::FolderOf(ClusterId(*id)) : "";
  if (std::ranges::find(folders, folder) != folders.end()) return folder;
  std::vector<std::string> ids;
  for (const std::string& each : folders) ids.push_back(each.substr(each.find('-') + 1, 16));
  return absl::InvalidArgumentError(
      fmt::format("the archive has the clusters {}: choose one with --cluster ID", absl::StrJoin(ids, ", ")));
}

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

}  // namespace kvorum::utl
