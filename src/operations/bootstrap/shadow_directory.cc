#include "operations/bootstrap/shadow_directory.h"

#include <algorithm>
#include <memory>

#include "absl/strings/numbers.h"
#include "base/human_bytes.h"
#include "base/shell_word.h"
#include "base/status.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/salvage.h"

namespace kvorum::bootstrap {
namespace {

std::string NeededSpacePath(const Options& options) {
  return ShadowDirectory(options.data_dir) + "/needed-space";
}

absl::Status CheckSpaceForSnapshot(const Options& options) {
  const std::string path = NeededSpacePath(options);
  uint64_t needed = 0;
  if (!absl::SimpleAtoi(ReadSealedFile(*options.wal.env, path).value_or(""), &needed))
    return absl::OkStatus();
  const uint64_t available = options.free_bytes();
  if (available >= needed) return options.wal.env->RemoveFile(path);
  return absl::FailedPreconditionError(fmt::format(
      "the leader's snapshot did not fit on this shadow's disk, which has {} free. Make room for etcd's "
      "database; the shadow starts once at least {} is free. To try again regardless, remove {}",
      HumanBytes(available), HumanBytes(needed), path));
}

absl::Status CheckIsNoVoter(const Options& options) {
  const Layout layout = LayoutOf(options.data_dir, options.wal_dir);
  KVORUM_ASSIGN_OR_RETURN(const bool exists, options.wal.env->Exists(layout.member_dir));
  if (!exists) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const std::unique_ptr<FileLock> lock, TakeLock(*options.wal.env, layout));
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<IdentityFile> identity_file, IdentityFile::Open(options));
  const Salvage salvage = ReadSalvage(layout, options.wal);
  const MemberId id = salvage.owner ? MemberId(salvage.owner->node_id) : identity_file->Get().id;
  const auto self = std::ranges::find(salvage.members, id, &cluster::Member::id);
  return self != salvage.members.end() && self->votes() ? VoterAsShadowError() : absl::OkStatus();
}

}  // namespace

std::string ShadowDirectory(const std::string& data_dir) {
  return fmt::format("{}/{}", data_dir, kShadowName);
}

absl::Status CheckShadowDirectory(const Options& options) {
  const absl::StatusOr<bool> was_shadow = options.wal.env->Exists(ShadowDirectory(options.data_dir));
  if (!was_shadow.ok()) return Annotated(was_shadow.status(), "cannot access data directory");
  if (options.is_shadow) return *was_shadow ? CheckSpaceForSnapshot(options) : CheckIsNoVoter(options);
  if (!*was_shadow) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("the data directory {} belongs to a shadow. Set --role shadow; or, to run an ordinary "
                  "member, remove the shadow from the cluster, and add a member with an empty data directory",
                  options.data_dir));
}

absl::Status CreateShadowDirectory(const Options& options) {
  if (!options.is_shadow) return absl::OkStatus();
  return options.wal.env->CreateDirectories(ShadowDirectory(options.data_dir));
}

absl::Status RecordLackOfSpace(const Options& options) {
  // etcd does not announce the size. The growth keeps the number of attempts small.
  constexpr uint64_t kMinGrowthBytes = 1 << 20;
  const uint64_t available = std::min<uint64_t>(options.free_bytes(), INT64_MAX);
  const uint64_t needed = available + std::max(available / 4, kMinGrowthBytes);
  return WriteSealedFile(*options.wal.env, NeededSpacePath(options), std::to_string(needed));
}

absl::Status VoterAsShadowError() {
  return absl::FailedPreconditionError(
      "--role shadow is set, but this member is a voter, and its data directory is not a shadow's. Remove "
      "the setting. A shadow is a new member, which is added with `etcdctl member add --learner`");
}

std::string AdviceOnLostShadow(const Options& options, MemberId id) {
  return fmt::format(
      "replace this shadow: run `etcdctl member remove {}`, delete everything in {} except the folder "
      "\"{}\"{}, run `etcdctl member add {} --learner --peer-urls={}`, and start the shadow with the "
      "settings that etcdctl prints",
      id == MemberId(0) ? "ID" : cluster::IdText(id.value()), options.data_dir, kShadowName,
      options.wal_dir.empty() ? "" : ", empty " + options.wal_dir, ShellWord(options.name),
      ShellWord(fmt::format("{}", fmt::join(options.advertise_peer_urls, ","))));
}

}  // namespace kvorum::bootstrap
