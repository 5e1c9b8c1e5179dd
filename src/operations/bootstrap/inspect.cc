#include "operations/bootstrap/inspect.h"

#include <utility>

#include "base/check.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/format/timeline.h"
#include "operations/bootstrap/identify.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/salvage.h"
#include "operations/bootstrap/set_aside.h"
#include "operations/bootstrap/shadow_directory.h"

namespace kvorum::bootstrap {
namespace {

constexpr std::string_view kMemberName = "member";
constexpr std::string_view kProxyName = "proxy";
constexpr std::string_view kFixturesName = "fixtures";  // generated certificates
constexpr std::string_view kRestoringName = "restoring";
constexpr std::string_view kLockName = "/kvorum.lock";

/// An operator who replaces only `snap` and `wal`, which are all that etcd has, leaves the other files of the
/// earlier history behind. The identity file is reset last, so that a crash repeats these steps.
absl::Status ForgetHistoryBeforeRestore(const Options& options, Prepared& prepared) {
  const IdentityRecord record = prepared.record->Get();
  if (!record.peers && !record.history.is_committed()) return absl::OkStatus();
  const Layout& layout = prepared.layout;
  KVORUM_ASSIGN_OR_RETURN(const Restorer restorer, FindUnusedRestore(layout, options.wal));
  if (restorer == Restorer::kNone) return absl::OkStatus();
  KVORUM_LOG(*options.wal.logger, kInfo, "the data was restored; ignoring the files of the earlier history",
             {"earlier-history", identity::Describe(record.history)});
  Env& env = *options.wal.env;
  if (restorer == Restorer::kEtcd) KVORUM_RETURN_IF_ERROR(SetDatabaseAside(env, layout));
  if (restorer == Restorer::kEtcd || prepared.origin == record.history.source ||
      prepared.origin.starts_with(archive::kForcedOrigin)) {
    prepared.origin.clear();
    KVORUM_RETURN_IF_ERROR(env.RemoveTree(layout.member_dir + "/origin"));
  }
  KVORUM_RETURN_IF_ERROR(env.RemoveTree(layout.member_dir + "/moments"));
  KVORUM_RETURN_IF_ERROR(env.RemoveTree(layout.spent_flag));
  KVORUM_RETURN_IF_ERROR(env.SyncDirectory(layout.member_dir));
  return prepared.record->Update([](IdentityRecord& changed) { changed = {}; });
}

/// On a member's first start with --join, the current peer URLs count as the original ones. If the identity
/// file lacks the member's IDs, they come from the WAL.
void Adopt(const Options& options, const Prepared& prepared, const JoinOptions& join, LocalState& local) {
  IdentityRecord& record = local.record;
  const bool has_run = local.has_log || (local.has_served && local.has_database) ||
                       record.repair.stage != Repair::Stage::kNone;
  if ((record.stage == IdentityRecord::Stage::kEmpty || record.id == MemberId(0)) && has_run) {
    const Salvage salvage = ReadSalvage(prepared.layout, options.wal);
    const wal::Metadata owner = salvage.owner.value_or(wal::Metadata());
    record = {.stage = IdentityRecord::Stage::kMember,
              .id = MemberId(owner.node_id),
              .cluster = ClusterId(owner.cluster_id),
              .history = record.history.empty() ? HistoryOf(salvage, prepared.origin) : record.history,
              .spends_force_flag = record.spends_force_flag,
              .requires_tls = cluster::AllHave(salvage.members, cluster::kPeerEncryption),
              .initial_members = salvage.members,
              .repair = record.repair,
              .copied_at = record.copied_at};
  }
  if (record.stage == IdentityRecord::Stage::kEmpty || !record.peer_urls.empty()) return;
  record.peer_urls = join.self.profile.peer_urls;
}

}  // namespace

absl::Status CheckDirectory(const Options& options, const Layout& layout) {
  Env& env = *options.wal.env;
  const absl::StatusOr<std::vector<std::string>> names = env.ListDirectory(layout.data_dir);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) return Annotated(names.status(), "cannot access data directory");
  bool member = false;
  bool proxy = false;
  for (const std::string& name : *names) {
    if (name == kRestoringName) {
      return absl::FailedPreconditionError(
          fmt::format("the restore into {} did not complete: run the restore command again. If you have "
                      "since put other data into that directory, remove the file {}",
                      layout.data_dir, layout.restoring));
    }
    member = member || name == kMemberName;
    proxy = proxy || name == kProxyName;
    if (name == kMemberName || name == kProxyName || name == kFixturesName || name == kShadowName) continue;
    KVORUM_LOG(*options.wal.logger, kWarn, "found invalid file under data directory", {"filename", name},
               {"data-dir", layout.data_dir});
  }
  if (member && proxy) {
    return absl::FailedPreconditionError("invalid datadir. Both member and proxy directories exist.");
  }
  if (proxy) {
    return absl::FailedPreconditionError(
        fmt::format("the data directory {} belongs to a proxy", layout.data_dir));
  }
  return absl::OkStatus();
}

Layout LayoutOf(const std::string& data_dir, const std::string& wal_dir, const std::string& member_dir) {
  Layout layout;
  layout.data_dir = data_dir;
  layout.member_dir = !member_dir.empty() ? member_dir : data_dir + "/" + std::string(kMemberName);
  layout.wal_dir = wal_dir.empty() ? layout.member_dir + "/wal" : wal_dir;
  layout.snap_dir = layout.member_dir + "/snap";
  layout.backend_dir = layout.member_dir + "/backend";
  layout.spent_flag = layout.member_dir + "/refused-force";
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

absl::StatusOr<LocalState> Inspect(const Options& options, Prepared& prepared) {
  KVORUM_CHECK(options.wal.env != nullptr);
  Env& env = *options.wal.env;
  const Layout& layout = prepared.layout = LayoutOf(options.data_dir, options.wal_dir);
  KVORUM_RETURN_IF_ERROR(CheckDirectory(options, layout));
  if (options.join)
    KVORUM_RETURN_IF_ERROR(
        Annotated(env.CreateDirectories(layout.member_dir), "cannot access data directory"));
  KVORUM_ASSIGN_OR_RETURN(const bool exists, env.Exists(layout.member_dir));
  if (exists) {
    KVORUM_ASSIGN_OR_RETURN(prepared.lock, TakeLock(env, layout));
  }
  KVORUM_ASSIGN_OR_RETURN(prepared.record, IdentityFile::Open(options));
  KVORUM_ASSIGN_OR_RETURN(prepared.origin, ReadOrigin(env, layout.member_dir));
  KVORUM_RETURN_IF_ERROR(ForgetHistoryBeforeRestore(options, prepared));
  LocalState local{.record = prepared.record->Get(),
                   .read_log = [&options, layout] { return ReadSalvage(layout, options.wal).log_end; },
                   .record_path = prepared.record->path(),
                   .spent_flag_path = layout.spent_flag,
                   .wal_dir = layout.wal_dir};
  KVORUM_ASSIGN_OR_RETURN(local.has_log, wal::Exists(env, layout.wal_dir));
  KVORUM_ASSIGN_OR_RETURN(local.has_database, env.Exists(layout.backend_dir));
  // The identity file may be left over from a removed member, while the WAL is another member's.
  if ((local.record.stage == IdentityRecord::Stage::kRemoved || local.record.is_forced_out) &&
      local.has_log) {
    const std::optional<wal::Metadata> owner = ReadSalvage(layout, options.wal).owner;
    if (owner && owner->node_id != local.record.id.value()) local.record = {};
  }
  local.has_served = local.record.peers || prepared.record->has_lost_peers();
  prepared.initialized = local.has_log;
  if (options.join) Adopt(options, prepared, *options.join, local);
  return local;
}

}  // namespace kvorum::bootstrap
