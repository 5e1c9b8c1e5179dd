#include "operations/restore/at_start.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/config/time_text.h"
#include "base/piped_input.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/format/catalog.h"
#include "operations/archive/format/condition.h"
#include "operations/archive/format/encryption.h"
#include "operations/archive/writer/later_writes.h"
#include "operations/restore/restore.h"

namespace kvorum::restore {
namespace {

constexpr archive::FlagNames kFlags{.cluster = "--restore-cluster",
                                    .timeline = "--restore-timeline",
                                    .revision = "--restore-to",
                                    .index = "--restore-to-index"};

absl::StatusOr<archive::Goal> GoalOf(const config::Config& config, const bootstrap::Place& place,
                                     const Clock& clock) {
  if (config.restore_to_index != 0) return archive::Goal{.index = config.restore_to_index};
  const std::string& text = config.restore_to;
  if (text.empty()) return archive::Goal();
  if (int64_t revision = 0; absl::SimpleAtoi(text, &revision)) return archive::Goal{.revision = revision};
  KVORUM_ASSIGN_OR_RETURN(const WallTime time, config::ParseTime(text, clock.WallNow()));
  const WallTime first =
      place.restore_unix_seconds == 0 ? time : WallTime(std::chrono::seconds(place.restore_unix_seconds));
  // The first start may belong to an attempt that was given up.
  if (time - first > std::chrono::hours(1)) {
    return absl::InvalidArgumentError(
        fmt::format("--restore-to \"{}\" meant {} when a machine was first started with it, but means {} "
                    "now: use one of these times",
                    text, config::TimeTextWithZone(first), config::TimeTextWithZone(time)));
  }
  return archive::Goal{.unix_seconds = first.time_since_epoch() / std::chrono::seconds(1)};
}

/// Of the archive that the new cluster will write; 0 if that archive cannot be read.
int64_t HighestArchived(const config::Config& config, const Ports& ports) {
  if (config.archive.empty()) return 0;
  const auto target = ports.open_archive(config.archive, config.archive_key_file, &ports.env);
  return target.ok() ? archive::HighestRevision(**target).value_or(0) : 0;
}

absl::Status RestoreByFlags(const config::Config& config, const Ports& ports, const bootstrap::Place& place) {
  const cluster::Member& self = place.members.front();
  RestoreOptions options{.source = {.place = config.restore_from,
                                    .cluster = config.restore_cluster,
                                    .timeline = config.restore_timeline,
                                    .flags = kFlags},
                         .data_dir = config.data_dir,
                         .wal_dir = config.wal_dir,
                         .name = self.name,
                         .advertise_peer_urls = self.peer_urls,
                         .bump = std::nullopt,
                         .archived_revision = HighestArchived(config, ports),
                         .mark_compacted = true,
                         .place = place};
  if (config.compression_requested) options.compression = true;
  if (place.restore_unix_seconds != 0) {
    KVORUM_LOG(
        ports.logger, kInfo, "looking for the requested point in time",
        {"moment", config::TimeTextWithZone(WallTime(std::chrono::seconds(place.restore_unix_seconds)))});
  }
  // If the source is not an archive, --archive-key-file applies only to the archive that will be written.
  KVORUM_ASSIGN_OR_RETURN(const SourceKind kind, KindOf(ports.env, config.restore_from));
  if (kind == SourceKind::kArchive) options.source.key_file = config.archive_key_file;
  if (!config.restore_key_file.empty())
    options.source.key_file =
        absl::EqualsIgnoreCase(config.restore_key_file, "none") ? "" : config.restore_key_file;
  KVORUM_ASSIGN_OR_RETURN(options.goal, GoalOf(config, place, ports.clock));
  return Restore(options, ports);
}

}  // namespace

absl::Status CheckRestoreFlags(const config::Config& config, const Ports& ports) {
  KVORUM_RETURN_IF_ERROR(GoalOf(config, {}, ports.clock).status());
  if (!config.restore_key_file.empty() && !absl::EqualsIgnoreCase(config.restore_key_file, "none"))
    KVORUM_RETURN_IF_ERROR(
        archive::ReadKeys(ports.env, Rereadable(config.restore_key_file), "--restore-key-file").status());
  return archive::ParseLocation(config.restore_from).status();
}

absl::Status RestoreAtStart(const config::Config& config, const Ports& ports, const bootstrap::Place& place) {
  absl::Status status = RestoreByFlags(config, ports, place);
  if (status.ok()) return status;
  constexpr absl::string_view kKeyAdvice =
      ". If the keys of the source differ from those of --archive, pass them with --restore-key-file, or use "
      "--restore-key-file=none for a source that is not encrypted";
  return absl::FailedPreconditionError(
      absl::StrCat("--restore-from: ", status.message(),
                   archive::IsLocked(status) && config.restore_key_file.empty() ? kKeyAdvice : ""));
}

}  // namespace kvorum::restore
