#include "operations/bootstrap/force_flag.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/salvage.h"

namespace kvorum::bootstrap {
namespace {

/// Whether an earlier start may have had the flag, although the directory has no mark. Releases up to 1.1.0
/// leave none, and a restore replaces the directory, but not the configuration.
bool MayBeLeftOver(const Options& options, const Layout& layout, const IdentityRecord& record) {
  if (record.spends_force_flag || record.is_forcing) return false;
  return record.history.is_forced() ||
         (FindUnusedRestore(layout, options.wal).value_or(Restorer::kNone) != Restorer::kNone &&
          ReadSalvage(layout, options.wal).members.size() > 1);
}

}  // namespace

bool ForcesWhenSpent(const LocalState& local) {
  const IdentityRecord& record = local.record;
  const bool is_in_good_standing = record.stage == IdentityRecord::Stage::kMember &&
                                   record.yielded_to == MemberId(0) && !record.repair.is_pending() &&
                                   !record.is_forcing;
  const bool has_rival = record.peers && std::ranges::any_of(record.peers->others, [](const auto& other) {
                           return other.second.votes && other.second.has_force_flag;
                         });
  return local.has_log && is_in_good_standing && !has_rival &&
         local.read_log().value_or(LogEnd()).is_in_every_quorum;
}

ForceFlag::ForceFlag(Options options) : is_given_(options.force_new_cluster), options_(std::move(options)) {
  // Members may have joined since the first start of this process.
  if (options_.is_reopened) options_.force_new_cluster = false;
}

absl::Status ForceFlag::Spend(LocalState& local, Prepared& prepared) {
  // Without a lock there is no member directory. Finish marks the flag in that case.
  if (prepared.lock == nullptr || std::exchange(is_decided_, true)) return absl::OkStatus();
  const Layout& layout = prepared.layout;
  const bool may_be_left_over = is_given_ && MayBeLeftOver(options_, layout, local.record);
  if (is_given_) {
    KVORUM_ASSIGN_OR_RETURN(was_spent_, options_.wal.env->Exists(layout.spent_flag));
    was_spent_ = was_spent_ || may_be_left_over;
    KVORUM_RETURN_IF_ERROR(MarkFlagSpent(options_, layout));
  } else {
    KVORUM_RETURN_IF_ERROR(ClearSpentFlag(options_, layout));
  }
  if (was_spent_ && !ForcesWhenSpent(local)) options_.force_new_cluster = false;
  if (!may_be_left_over) return absl::OkStatus();
  if (!local.record.history.is_forced()) {
    NoteWhyFlagIsSpent(options_, layout,
                       "the data directory was restored for several members, and the flag may be left over "
                       "from before that restore. To force this member, delete " +
                           layout.spent_flag);
  }
  // From now on the file alone decides, so that an operator can delete the file.
  local.record.spends_force_flag = true;
  return prepared.record->Update([](IdentityRecord& changed) { changed.spends_force_flag = true; });
}

bool ForceFlag::IgnoreIfSpent() { return was_spent_ && std::exchange(options_.force_new_cluster, false); }

void ForceFlag::Renew() {
  options_.force_new_cluster = true;
  was_spent_ = false;
}

absl::Status MarkFlagSpent(const Options& options, const Layout& layout) {
  Env& env = *options.wal.env;
  // The file may belong to another user.
  KVORUM_ASSIGN_OR_RETURN(const bool exists, env.Exists(layout.spent_flag));
  // A full disk still takes an empty file.
  if (!exists) KVORUM_RETURN_IF_ERROR(env.OpenForWriting(layout.spent_flag, Env::Create::kTruncate).status());
  return env.SyncDirectory(layout.member_dir);
}

absl::Status ClearSpentFlag(const Options& options, const Layout& layout) {
  Env& env = *options.wal.env;
  KVORUM_ASSIGN_OR_RETURN(const bool exists, env.Exists(layout.spent_flag));
  if (!exists) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(env.RemoveFile(layout.spent_flag));
  return env.SyncDirectory(layout.member_dir);
}

bool SpendAfterFailure(const Options& options) {
  if (!options.force_new_cluster) return false;
  const absl::StatusOr<std::shared_ptr<IdentityFile>> record = IdentityFile::Open(options);
  if (record.ok() && (*record)->Get().is_forcing) return false;
  return MarkFlagSpent(options, LayoutOf(options.data_dir, options.wal_dir)).ok();
}

void NoteWhyFlagIsSpent(const Options& options, const Layout& layout, std::string_view reason) {
  const auto file = options.wal.env->OpenForWriting(layout.spent_flag, Env::Create::kTruncate);
  if (file.ok()) (*file)->Append(reason).IgnoreError();
}

std::string DescribeSpentFlag(Env& env, const Layout& layout) {
  if (const std::string reason = env.ReadFile(layout.spent_flag).value_or(""); !reason.empty())
    return "force-new-cluster, because " + reason;
  return "force-new-cluster, which an earlier start has spent. To force again, delete " + layout.spent_flag;
}

}  // namespace kvorum::bootstrap
