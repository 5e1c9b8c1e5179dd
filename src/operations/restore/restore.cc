#include "operations/restore/restore.h"

#include <algorithm>
#include <filesystem>
#include <future>
#include <map>
#include <utility>

#include "base/arguments.h"
#include "base/status.h"
#include "consensus/wal/wal.h"
#include "fmt/format.h"
#include "operations/bootstrap/config_check.h"
#include "operations/bootstrap/set_aside.h"
#include "operations/restore/new_cluster.h"
#include "operations/restore/without_history.h"
#include "store/backend/backend_format.h"
#include "store/backend/database_file.h"
#include "store/cluster/stored_settings.h"

namespace kvorum::restore {
namespace {

/// Ignores "lost+found", which a new volume has, and "restoring", which an interrupted restore leaves.
bool IsEmpty(const absl::StatusOr<std::vector<std::string>>& names) {
  return names.ok() && std::ranges::all_of(*names, [](const std::string& name) {
           return name == "lost+found" || name == "restoring";
         });
}

std::string MarkerPath(const std::string& directory) { return directory + "/restoring"; }

std::filesystem::path Absolute(const std::string& directory) {
  return (std::filesystem::absolute(directory) / "").lexically_normal();
}

/// Without symbolic links and without a trailing slash.
std::filesystem::path Resolved(const std::string& path) {
  std::error_code error;
  const std::filesystem::path resolved =
      std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error);
  return resolved.has_filename() ? resolved : resolved.parent_path();
}

/// One member of the new cluster, and the layout of its data directory.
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
    if (name.contains('/') || name == "." || name == "..")
      return absl::InvalidArgumentError(
          fmt::format("the member name \"{}\" cannot be used as a directory name", name));
    members.push_back(
        {.name = name,
         .peer_urls = urls,
         .layout = bootstrap::LayoutOf(options.data_dir + "/" + name,
                                       options.wal_dir.empty() ? "" : options.wal_dir + "/" + name)});
  }
  if (members.empty()) return absl::InvalidArgumentError("--initial-cluster lists no members");
  return members;
}

/// Builds the database once, in the first member's directory, and copies it to the other members.
class Restorer {
 public:
  Restorer(const RestoreOptions& options, std::vector<NewMember> members, const Ports& ports)
      : options_(options),
        ports_(ports),
        env_(ports.env),
        members_(std::move(members)),
        layout_(members_.front().layout) {}

  absl::Status Run() {
    for (NewMember& member : members_) KVORUM_RETURN_IF_ERROR(options_.place ? RemoveData() : Check(&member));
    Log("restoring snapshot");
    WarnOfUnreadLog();
    absl::Status status = MakeDirectories();
    if (!status.ok() && options_.place) {
      RemoveData().IgnoreError();
      return status;
    }
    if (!status.ok()) {
      // Clean up, so that the command can be run again with another point or more disk space. Directories
      // that this restore has not claimed may belong to another restore.
      for (const NewMember& member : members_) RollBack(member).IgnoreError();
      return status;
    }
    for (const NewMember& member : members_) {
      if (options_.place) break;
      for (const std::string& directory : MarkedDirectories(member.layout)) {
        KVORUM_RETURN_IF_ERROR(env_.RemoveTree(MarkerPath(directory)));
        KVORUM_RETURN_IF_ERROR(env_.SyncDirectory(directory));
      }
    }
    Log("restored snapshot");
    return absl::OkStatus();
  }

 private:
  void Log(std::string_view message) {
    for (const NewMember& member : members_) {
      const bootstrap::Layout& layout = member.layout;
      KVORUM_LOG(ports_.logger, kInfo, message, {"path", options_.source.place}, {"wal-dir", layout.wal_dir},
                 {"data-dir", layout.data_dir}, {"snap-dir", layout.snap_dir},
                 {"backend-dir", layout.backend_dir});
    }
  }

  absl::Status RemoveData() {
    // Refuse to delete the backup itself.
    const std::filesystem::path source = Resolved(options_.source.place);
    for (const std::string& directory : {layout_.data_dir, layout_.backend_dir, layout_.snap_dir}) {
      if (Resolved(directory) == (directory == layout_.data_dir ? source : source.parent_path()))
        return absl::InvalidArgumentError(
            fmt::format("move {} out of the new member's data directory", options_.source.place));
    }
    return bootstrap::RemoveData(env_, layout_);
  }

  /// The database of a member lags behind its WAL, and has no v2 keys.
  void WarnOfUnreadLog() const {
    const std::filesystem::path member_dir = Resolved(options_.source.place).parent_path().parent_path();
    if (member_dir.filename() != "member" || !wal::Exists(env_, member_dir / "wal").value_or(false)) return;
    KVORUM_LOG(
        ports_.logger, kWarn,
        "this file lacks the member's latest writes and its v2 keys, which are in the WAL; to include them, "
        "use `kvorumutl restore` or `kvorumutl salvage` on the data directory",
        {"data-dir", member_dir.parent_path().native()});
  }

  /// Writes the marker file. The marker keeps a member from starting on a partial restore, and tells the next
  /// restore that it may delete the content. With RestoreOptions::place, the identity file does that instead.
  absl::Status Claim(const bootstrap::Layout& layout) {
    for (const std::string& directory : MarkedDirectories(layout)) {
      KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(directory));
      KVORUM_ASSIGN_OR_RETURN(auto lock, env_.LockFile(MarkerPath(directory)));
      locks_.emplace(directory, std::move(lock));
      KVORUM_ASSIGN_OR_RETURN(const auto file,
                              env_.OpenForWriting(MarkerPath(directory), Env::Create::kTruncate));
      KVORUM_RETURN_IF_ERROR(file->Append(Absolute(layout.data_dir).native()));
      KVORUM_RETURN_IF_ERROR(file->Sync());
      KVORUM_RETURN_IF_ERROR(env_.SyncDirectory(directory));
    }
    return absl::OkStatus();
  }

  /// A separate WAL directory gets a marker too, because it may later be assigned to another member.
  std::vector<std::string> MarkedDirectories(const bootstrap::Layout& layout) const {
    if (options_.wal_dir.empty() || Resolved(layout.wal_dir) == Resolved(layout.data_dir))
      return {layout.data_dir};
    return {layout.data_dir, layout.wal_dir};
  }

  absl::Status RollBack(const NewMember& member) {
    if (!locks_.contains(member.layout.data_dir)) return absl::OkStatus();
    const bool owns_log = locks_.contains(MarkedDirectories(member.layout).back());
    if (owns_log) KVORUM_RETURN_IF_ERROR(bootstrap::RemoveLog(env_, member.layout));
    KVORUM_RETURN_IF_ERROR(env_.RemoveTree(member.layout.member_dir));
    KVORUM_RETURN_IF_ERROR(env_.SyncDirectory(member.layout.data_dir));
    if (owns_log) KVORUM_RETURN_IF_ERROR(env_.RemoveTree(MarkerPath(member.layout.wal_dir)));
    return env_.RemoveTree(member.had_directory ? member.layout.restoring : member.layout.data_dir);
  }

  /// Removes what an interrupted restore left. The marker stays until the current restore has finished.
  absl::Status RemoveUnfinished(const bootstrap::Layout& layout) {
    // The other restore may still be running.
    KVORUM_ASSIGN_OR_RETURN(const auto lock, env_.LockFile(layout.restoring));
    // A restore creates none of these files, and every member that has run creates at least one.
    for (const char* name : {"/kvorum.lock", "/identity", "/snap/db"}) {
      KVORUM_ASSIGN_OR_RETURN(const bool has_run, env_.Exists(layout.member_dir + name));
      if (!has_run) continue;
      return absl::AlreadyExistsError(
          fmt::format("{} was not created by the interrupted restore: move it away, or remove {} to start a "
                      "member from it",
                      layout.member_dir, layout.restoring));
    }
    const absl::StatusOr<std::string> owner = env_.ReadFile(MarkerPath(layout.wal_dir));
    if (!owner.ok() && !absl::IsNotFound(owner.status())) return owner.status();
    if (owner.ok() && *owner == Absolute(layout.data_dir).native())
      KVORUM_RETURN_IF_ERROR(bootstrap::RemoveLog(env_, layout));
    return env_.RemoveTree(layout.member_dir);
  }

  absl::Status MakeDirectories() {
    for (const NewMember& member : members_) {
      if (!options_.place) KVORUM_RETURN_IF_ERROR(Claim(member.layout));
    }
    KVORUM_RETURN_IF_ERROR(options_.goal ? RebuildDatabase(*options_.goal) : CopyDatabase());
    for (const NewMember& member : members_) {
      if (&member != &members_.front()) KVORUM_RETURN_IF_ERROR(ShareDatabase(member.layout));
      KVORUM_RETURN_IF_ERROR(cluster_->WriteFiles(member.name, member.layout));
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
    KVORUM_ASSIGN_OR_RETURN(member->had_directory, env_.Exists(layout.data_dir));
    KVORUM_ASSIGN_OR_RETURN(const bool is_unfinished, env_.Exists(layout.restoring));
    if (is_unfinished) KVORUM_RETURN_IF_ERROR(RemoveUnfinished(layout));
    absl::StatusOr<std::vector<std::string>> names = env_.ListDirectory(layout.data_dir);
    // The WAL directory may be inside the data directory.
    const auto inside = Absolute(layout.wal_dir).lexically_relative(Absolute(layout.data_dir));
    if (names.ok() && !options_.wal_dir.empty() && !inside.empty() && *inside.begin() != "member")
      std::erase(*names, inside.begin()->native());
    if (member->had_directory && !IsEmpty(names))
      return absl::AlreadyExistsError(
          fmt::format("data-dir \"{}\" not empty or could not be read", layout.data_dir));
    KVORUM_ASSIGN_OR_RETURN(const bool has_wal_dir, env_.Exists(layout.wal_dir));
    if (has_wal_dir && !IsEmpty(env_.ListDirectory(layout.wal_dir)))
      return absl::AlreadyExistsError(fmt::format("wal-dir \"{}\" exists", layout.wal_dir));
    return absl::OkStatus();
  }

  /// Copies the database while the file's checksum is computed, which takes about as long. That is safe: no
  /// member starts without a WAL, and the WAL is written only if the checksum matches.
  absl::Status CopyDatabase() {
    // A Kvorum database needs no file checksum, because each record has its own.
    KVORUM_ASSIGN_OR_RETURN(const bool is_kvorum_database, backend::IsDatabaseFile(options_.source.place));
    if (is_kvorum_database) return WriteDatabase();
    KVORUM_RETURN_IF_ERROR(CheckHasSum(env_, options_.source.place, options_.sum_check));
    std::future<absl::Status> sum = std::async(
        std::launch::async, [this] { return CheckSum(env_, options_.source.place, options_.sum_check); });
    const absl::Status written = WriteDatabase();
    const absl::Status fits = sum.get();
    return fits.ok() ? written : fits;  // a bad checksum explains any other error
  }

  /// A salvage that has lost keys always raises the revision, so that clients drop what they remember.
  absl::StatusOr<bootstrap::Raise> ChooseRaise(const RebuiltPoint& reached) const {
    if (options_.bump && (options_.raises() || !reached.losses.affects_current_keys))
      return bootstrap::Raise{.amount = *options_.bump};
    return bootstrap::Raise::ByTime(ports_.clock,
                                    std::max(options_.archived_revision, reached.archived_revision));
  }

  absl::Status WriteDatabase() {
    KVORUM_ASSIGN_OR_RETURN(Stored file, OpenFile(options_.source.place, ports_));
    if (!file.view->file().empty() && file.position.index == 0)
      return absl::FailedPreconditionError(fmt::format("{} is an empty database", options_.source.place));
    KVORUM_ASSIGN_OR_RETURN(backend::CompressionChoice choice, cluster::ReadCompressionChoice(*file.view));
    choice.requested = options_.compression;
    if (!choice.was_compressed) choice.source_bytes = PlainBytes(static_cast<int64_t>(file.file_bytes));
    const bool compression = backend::ShouldCompress(choice);
    if (options_.raises()) {
      KVORUM_ASSIGN_OR_RETURN(file.view, WithoutHistory(std::move(file.view)));
    }
    KVORUM_ASSIGN_OR_RETURN(const bootstrap::Raise raise, ChooseRaise({}));
    NewCluster& cluster = cluster_.emplace(&options_, &ports_, raise, std::nullopt, std::move(file.v2_tree),
                                           file.position.term);
    KVORUM_ASSIGN_OR_RETURN(const auto database, ports_.databases.OfView({.directory = layout_.backend_dir,
                                                                          .position = cluster.position(),
                                                                          .bytes = file.file_bytes,
                                                                          .compression = compression,
                                                                          .logger = &ports_.logger},
                                                                         std::move(file.view)));
    KVORUM_RETURN_IF_ERROR(cluster.Adapt(*database, layout_.backend_dir));
    return database->Close();
  }

  absl::Status RebuildDatabase(const archive::Goal& goal) {
    return RebuildPoint(
        options_.source,
        {.goal = goal,
         .compression = options_.compression,
         .needs_clear_intent = true,
         .salvage = options_.salvage,
         .may_drop_history = options_.raises()},
        layout_.backend_dir, ports_,
        [this](backend::Backend& database, const RebuiltPoint& reached) -> absl::Status {
          if (options_.keeps_ids && reached.member == MemberId(0))
            return absl::InvalidArgumentError("--keep-ids needs a data directory as the source");
          if (options_.on_salvaged) options_.on_salvaged(reached.losses);
          KVORUM_ASSIGN_OR_RETURN(const bootstrap::Raise raise, ChooseRaise(reached));
          return cluster_.emplace(&options_, &ports_, raise, reached).Adapt(database, layout_.backend_dir);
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

  const RestoreOptions& options_;
  const Ports& ports_;
  Env& env_;
  std::vector<NewMember> members_;
  const bootstrap::Layout layout_;                          ///< of the first member
  std::map<std::string, std::unique_ptr<FileLock>> locks_;  ///< by claimed directory
  std::optional<NewCluster> cluster_;                       ///< set once the database is built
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

absl::Status Restore(const RestoreOptions& options, const Ports& ports) {
  if (options.bump > INT64_MAX / 2) return absl::InvalidArgumentError("--bump-revision is too large");
  if (!options.bump) KVORUM_RETURN_IF_ERROR(bootstrap::Raise::ByTime(ports.clock).status());
  if (options.keeps_ids && options.initial_cluster.size() != 1)
    return absl::InvalidArgumentError("--keep-ids needs an --initial-cluster with a single member");
  KVORUM_ASSIGN_OR_RETURN(std::vector<NewMember> members, NewMembersOf(options));
  return Restorer(options, std::move(members), ports).Run();
}

}  // namespace kvorum::restore
