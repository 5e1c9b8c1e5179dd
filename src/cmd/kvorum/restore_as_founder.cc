#include "cmd/kvorum/restore_as_founder.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/status.h"
#include "config/time_text.h"
#include "restore/restore.h"

namespace kvorum::cmd {
namespace {

/// Clients of the old cluster may still run, and must never meet a revision again that they have seen.
constexpr uint64_t kRevisionBump = 1'000'000'000;

/// Grows faster than the revision of a cluster, so a second restore of one backup begins above all that
/// followed the first. It stays below 10^14 for decades, from where Lua prints numbers with an exponent.
int64_t RevisionOfNow() {
  constexpr std::chrono::sys_days kEpoch = std::chrono::year(2026) / 1 / 1;
  return (SystemClock().WallNow() - kEpoch) / std::chrono::microseconds(10);
}

absl::StatusOr<archive::Goal> GoalOf(const std::string& text) {
  if (text.empty()) return archive::Goal();
  if (int64_t revision = 0; absl::SimpleAtoi(text, &revision)) return archive::Goal{.revision = revision};
  KVORUM_ASSIGN_OR_RETURN(const WallTime time, config::ParseTime(text, SystemClock().WallNow()));
  return archive::Goal{.unix_seconds = time.time_since_epoch() / std::chrono::seconds(1)};
}

absl::Status Restore(const config::Config& config, Logger& logger, const bootstrap::Place& place) {
  const cluster::Member& self = place.members.front();
  restore::RestoreOptions options{.source = {.place = config.restore_from, .cluster = config.restore_cluster},
                                  .data_dir = config.data_dir,
                                  .wal_dir = config.wal_dir,
                                  .name = self.name,
                                  .advertise_peer_urls = self.peer_urls,
                                  .bump_revision = kRevisionBump,
                                  .bump_to = RevisionOfNow(),
                                  .mark_compacted = true,
                                  .compression = config.compression,
                                  .place = place};
  KVORUM_ASSIGN_OR_RETURN(const bool exists, config.restore_from.find("://") == std::string::npos
                                                 ? PosixEnv().Exists(config.restore_from)
                                                 : false);
  const bool is_file = exists && !PosixEnv().ListDirectory(config.restore_from).ok();
  if (!is_file) options.source.key_file = config.archive_key_file;
  KVORUM_ASSIGN_OR_RETURN(options.goal, GoalOf(config.restore_to));
  return restore::Restore(options, PosixEnv(), logger);
}

}  // namespace

absl::Status RestoreAsFounder(const config::Config& config, Logger& logger, const bootstrap::Place& place) {
  absl::Status status = Restore(config, logger, place);
  if (status.ok()) return status;
  return absl::FailedPreconditionError(absl::StrCat(
      "--restore-from: ", absl::StrReplaceAll(status.message(), {{" --cluster ", " --restore-cluster "}})));
}

}  // namespace kvorum::cmd
