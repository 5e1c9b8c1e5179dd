#include "operations/bootstrap/witness.h"

#include <chrono>

#include "base/manual.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/bootstrap/force_flag.h"
#include "operations/bootstrap/salvage.h"

namespace kvorum::bootstrap {
namespace {

/// How long the archive may delay an ordinary restart, and a start that an operator has forced.
constexpr std::chrono::seconds kRestartTimeout(3);
constexpr std::chrono::seconds kForcedTimeout(20);

bool IsOnlyVoter(const LocalState& local) { return local.read_log().value_or(LogEnd()).is_only_voter; }

}  // namespace

bool Witness::Applies(const LocalState& local, bool forces) const {
  const bool has_other_voter = local.record.peers && local.record.peers->has_voter();
  return options_.open_archive && !options_.is_reopened && local.has_log && (forces || !has_other_voter) &&
         !IsPlanted(PlantedBug::kWitnessUnheard);
}

const archive::Testimony& Witness::Ask(const LocalState& local, const Prepared& prepared, bool forces) {
  if (testimony_) return *testimony_;
  archive::Testimony& testimony = testimony_.emplace();
  const auto ask = [&]() -> absl::Status {
    KVORUM_ASSIGN_OR_RETURN(const auto target, options_.open_archive());
    target->GiveUpAfter(forces || options_.abandon_revision != 0 ? kForcedTimeout : kRestartTimeout);
    if (forces || options_.abandon_revision != 0) {
      KVORUM_ASSIGN_OR_RETURN(testimony.highest_revision, archive::HighestRevision(*target));
    }
    return archive::FindLaterWrites(
        *target,
        {.env = options_.wal.env,
         .wal_dir = prepared.layout.wal_dir,
         .origin = prepared.origin,
         .history = local.record.history.value,
         .client_urls = options_.advertise_client_urls,
         .read_members = [&] { return ReadSalvage(prepared.layout, options_.wal).members; }},
        testimony);
  };
  if (const absl::Status status = ask(); !status.ok()) {
    KVORUM_LOG(*options_.wal.logger, kWarn,
               "starting without knowing whether the archive has later writes than this member",
               {"error", status});
  }
  return testimony;
}

bool Witness::IsOverruled(const LocalState& local, const Prepared& prepared) {
  if (options_.abandon_revision == 0 || !Applies(local, options_.force_new_cluster)) return false;
  if (local.record.is_forcing) return true;  // the interrupted attempt has changed the WAL
  const archive::Testimony& testimony = Ask(local, prepared, options_.force_new_cluster);
  return testimony.has_later_writes && testimony.last_revision == options_.abandon_revision &&
         (options_.force_new_cluster || IsOnlyVoter(local));
}

absl::Status Witness::Check(const LocalState& local, Prepared& prepared) {
  if (!Applies(local, prepared.forces)) return absl::OkStatus();
  const archive::Testimony& testimony = Ask(local, prepared, prepared.forces);
  prepared.archived_revision = testimony.highest_revision;
  if (!testimony.has_later_writes || (!prepared.forces && !IsOnlyVoter(local))) return absl::OkStatus();
  if (prepared.forces && IsOverruled(local, prepared)) {
    KVORUM_LOG(*options_.wal.logger, kWarn, "giving up writes that only the archive has",
               {"abandoned-revision", testimony.last_revision});
    prepared.abandons_writes = true;
    return absl::OkStatus();
  }
  const std::string refusal = fmt::format(
      "the archive has acknowledged writes, up to revision {0}, that the data directory {1} lacks. If this "
      "is the wrong directory or volume, start with the right one. To keep those writes, restore the cluster "
      "from the archive {2}. To give them up, start again with {3}--abandon-revision={0}. Start a copy of a "
      "member without --archive. See {4}",
      testimony.last_revision, options_.data_dir, options_.archive_place,
      options_.force_new_cluster ? "--force-new-cluster " : "",
      InManual("The archive has later writes", "guide/disaster-recovery.md"));
  if (options_.force_new_cluster) NoteWhyFlagIsSpent(options_, prepared.layout, refusal);
  return absl::FailedPreconditionError(refusal);
}

}  // namespace kvorum::bootstrap
