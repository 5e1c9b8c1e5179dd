#include "operations/repair/file_watch.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/file_state.h"
#include "base/status.h"
#include "base/vital_metrics.h"
#include "consensus/wal/segments.h"
#include "node/recovery/repair.h"
#include "operations/bootstrap/set_aside.h"

namespace kvorum::repair {

using health::Integrity;
using maintenance::Lane;
using maintenance::Scheduler;
using recovery::Turn;

FileWatch::FileWatch(const Options& options, const Parts& parts, bootstrap::Layout layout,
                     raft::Index snapshot, std::function<void(const absl::Status&)> on_turn)
    : options_(options),
      parts_(parts),
      layout_(std::move(layout)),
      on_turn_(std::move(on_turn)),
      awaits_repair_(parts.metrics->NewGauge(
          metrics::vital::kAwaitsRepair,
          "Whether a data file is corrupt or missing while the member keeps running.")),
      keeps_files_(parts.metrics->NewGauge(metrics::vital::kKeepsFiles,
                                           "Whether the member keeps intact files from before a hash "
                                           "mismatch or a forced start, for an operator.")),
      imported_bytes_(parts.metrics->NewGauge(
          metrics::vital::kImportedBytes,
          "Size of etcd's database file, which the member has imported and no longer needs.")),
      take_turn_(parts.scheduler->Add(Lane::kRepair, std::bind_front(&FileWatch::TakeTurn, this))),
      log_(parts.env, layout_.wal_dir, [this] { return NeededLog(); }),
      snapshots_(parts.env, layout_.snap_dir, &NullLogger(), nullptr),
      snapshot_(snapshot) {
  CheckNames().IgnoreError();  // records the open segment
  MeasureKeptFiles();
  parts.scheduler->Every(std::chrono::seconds(2),
                         parts.scheduler->Add(Lane::kFileNames, [this](Scheduler::Done done) {
                           parts_.background->Post([this, done = std::move(done)]() mutable {
                             Record(kNames, CheckNames());
                             MeasureKeptFiles();
                             done();
                           });
                         }));
}

void FileWatch::MeasureKeptFiles() {
  if (const absl::StatusOr<bool> keeps = bootstrap::HasMismatchedFiles(*parts_.env, layout_); keeps.ok())
    keeps_files_.Set(*keeps ? 1 : 0);
  const std::string imported = fmt::format("{}/{}", layout_.snap_dir, snap::kImportedDatabaseName);
  imported_bytes_.Set(static_cast<int64_t>(parts_.env->FileSize(imported).value_or(0)));
}

absl::Status FileWatch::CheckNames() {
  KVORUM_RETURN_IF_ERROR(parts_.backend->FindFile());
  KVORUM_ASSIGN_OR_RETURN(const auto segments, wal::ListSegments(*parts_.env, layout_.wal_dir, NullLogger()));
  const std::string path = wal::PathOf(layout_.wal_dir, segments.back().name);
  const uint64_t file_id = options_.file_id ? options_.file_id(path) : 0;
  if (file_id == 0) return absl::OkStatus();
  // Segment names sort in the order of creation.
  if (path > open_segment_) std::tie(open_segment_, file_id_) = std::tie(path, file_id);
  if (file_id == file_id_ && path == open_segment_) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("{} was replaced while this member was writing to it", open_segment_));
}

absl::StatusOr<wal::Scrub::Needed> FileWatch::NeededLog() {
  const absl::StatusOr<raft::Index> newest = snapshots_.NewestIndex();
  if (Classify(newest.status()) != FileState::kAbsent) KVORUM_RETURN_IF_ERROR(newest.status());
  snapshot_ = std::max(snapshot_, newest.value_or(snapshot_));
  return wal::Scrub::Needed{.snapshot = snapshot_,
                            .synced = raft::Index(parts_.member->condition().log.acked_index)};
}

absl::StatusOr<bool> FileWatch::ScrubLog(size_t bytes) {
  absl::StatusOr<bool> more = log_.Step(bytes);
  if (!more.value_or(false)) Record(kLog, more.status());
  return more;
}

absl::Status FileWatch::CheckSnapshot() {
  KVORUM_ASSIGN_OR_RETURN(const raft::Index newest, snapshots_.NewestIndex());
  if (newest == raft::Index(0) && has_seen_file_)
    return absl::NotFoundError(fmt::format("the snapshot files in {} are missing", layout_.snap_dir));
  has_seen_file_ = newest > raft::Index(0);
  return snapshots_.CheckNewest();
}

absl::StatusOr<bool> FileWatch::ScrubOtherFiles() {
  const absl::Status names = CheckNames();
  const absl::Status read = CheckSnapshot();
  Record(kNames, names);
  Record(kSnapshot, read);
  KVORUM_RETURN_IF_ERROR(names);
  KVORUM_RETURN_IF_ERROR(read);
  return false;
}

void FileWatch::Record(Check check, absl::Status read) {
  parts_.executor->Post([this, check, read = std::move(read)] {
    Finding& finding = findings_[check];
    const FileState state = Classify(read);
    const bool was_unreadable = std::exchange(finding.was_unreadable, state == FileState::kUnreadable);
    if (state == FileState::kUnknown || (finding.was_unreadable && !was_unreadable)) {
      KVORUM_LOG(*parts_.logger, kWarn, "failed to check a file; trying again later", {"error", read});
      return;
    }
    const bool was_intact = FirstCorruption().ok();
    finding.corruption = AbsentIsCorrupt(read);
    awaits_repair_.Set(FirstCorruption().ok() ? 0 : 1);
    if (check == kSnapshot && !read.ok() && parts_.member->health().Current().voters() == 1)
      parts_.member->RequestSnapshot();
    if (!was_intact || !FirstCorruption().ok()) take_turn_();
  });
}

absl::Status FileWatch::FirstCorruption() const {
  absl::Status first;
  for (const Finding& finding : findings_) first.Update(finding.corruption);
  return first;
}

void FileWatch::TakeTurn(Scheduler::Done done) {
  const MonotonicTime asked_at = parts_.executor->clock().Now();
  member::Member& member = *parts_.member;
  member.health().Poll(
      member.options().election_timeout, std::nullopt,
      [this, &member, asked_at, done = std::move(done)]() mutable {
        const health::ClusterHealth health = member.health().Current();
        const Turn turn = FirstCorruption().ok() ? Turn() : recovery::JudgeTurn(health, asked_at);
        // A new snapshot replaces a corrupt one.
        const bool is_doomed = turn.kind == Turn::Kind::kOnlyVoter &&
                               !(findings_[kNames].corruption.ok() && findings_[kLog].corruption.ok());
        parts_.Publish(&Integrity::is_doomed, is_doomed);
        parts_.Publish(&Integrity::claims_repair,
                       turn.kind == Turn::Kind::kGranted || turn.kind == Turn::Kind::kContested);
        if (FirstCorruption().ok()) {
          last_logged_.clear();
        } else if (turn.kind == Turn::Kind::kGranted) {
          // The lane stays busy, so the claim stands until the process ends.
          return health.local.report.integrity.claims_repair ? on_turn_(FirstCorruption())
                                                             : TakeTurn(std::move(done));
        } else if (turn.kind == Turn::Kind::kOnlyVoter) {
          LogOnce(is_doomed ? health::kUnrepairableMessage
                            : "the snapshot file is corrupt or missing; writing a new one",
                  "there is no other voter");
        } else if (turn.kind == Turn::Kind::kRefused) {
          LogOnce("a file that this member needs to restart is corrupt; the repair is postponed", turn.why);
        }
        done();
      });
}

void FileWatch::LogOnce(std::string_view message, std::string_view why) {
  const std::string all = fmt::format("{}{}", message, why);
  if (std::exchange(last_logged_, all) == all) return;
  KVORUM_LOG(*parts_.logger, kError, message, {"error", FirstCorruption()}, {"reason", why});
}

}  // namespace kvorum::repair
