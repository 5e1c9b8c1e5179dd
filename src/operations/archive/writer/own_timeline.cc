#include "operations/archive/writer/own_timeline.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/format/base_backup.h"
#include "operations/archive/writer/writers_target.h"

namespace kvorum::archive {
namespace {

using std::chrono::nanoseconds;

constexpr size_t kMaxPieceBytes = size_t{8} << 20;
constexpr std::chrono::hours kCleanupInterval(1);
/// Small pieces are merged once there are this many.
constexpr int kPiecesToMerge = 64;
/// The scrub reads at most this much per tick on average, which is a few gigabytes a day.
constexpr uint64_t kScrubBytes = uint64_t{2} << 20;
/// After a listing, at most this many pieces from other writers are compared with the local log.
constexpr int kMaxComparedPieces = 4;
/// Even a tiny size limit causes no base backup for less log than this.
constexpr uint64_t kMinLogBytesPerBase = uint64_t{1} << 20;
/// Without a retention period, the size limit is expected to leave this much history.
constexpr std::chrono::hours kMinHistory(1);

/// How much log to write between two base backups, so that pruning leaves as much history as possible. With n
/// backups within the limit, the log of n - 1 intervals is left, which is most for n = sqrt(limit / base).
uint64_t LogBytesPerBase(uint64_t base_bytes, uint64_t limit) {
  constexpr double kMaxBases = 8;  // more would add little history
  const double best = std::sqrt(static_cast<double>(limit) / static_cast<double>(base_bytes + 1));
  const uint64_t share = limit / static_cast<uint64_t>(std::clamp(std::round(best), 2.0, kMaxBases));
  if (share >= base_bytes + base_bytes / 4) return std::max(share - base_bytes, kMinLogBytesPerBase);
  // The next backup will replace all history, so it waits until the limit is reached.
  return std::max({limit - std::min(limit, base_bytes), base_bytes, kMinLogBytesPerBase});
}

/// The size of the pieces that end after the entry `index`.
uint64_t LogBytesAfter(const Catalog& catalog, uint64_t index) {
  uint64_t bytes = 0;
  for (const LogPiece& piece : catalog.log) {
    if (piece.last.index > index) bytes += piece.bytes;
  }
  return bytes;
}

}  // namespace

// ---- The end of the timeline.

absl::Status OwnTimeline::Adopt(Timeline timeline, const Tip& end, bool writes) {
  if (timeline.catalog.folder() == timeline_.catalog.folder()) {
    if (!timeline.head.has_to()) timeline.head = timeline_.head;  // the stored head was lost
    if (writes) KVORUM_RETURN_IF_ERROR(DiscardForeignPieces(&timeline));
    for (const std::string& name : timeline_.head.damaged()) {
      if (timeline.catalog.Has(name)) timeline.Discard(name);
    }
  } else {
    ResetUpkeep();
  }
  timeline_ = std::move(timeline);
  if (end.link.index < end_.link.index) timeline_.head.clear_complete_unix_ms();
  MoveEnd(end);
  UpdateRange();
  return absl::OkStatus();
}

void OwnTimeline::ResetUpkeep() {
  upkeep_ = {};
  upkeep_.next_scrub = options_.clock->Now() + 10 * options_.tick();  // startup has more urgent work
}

/// Discards pieces from a different history. A clone of this cluster may have written here before it noticed
/// this cluster.
absl::Status OwnTimeline::DiscardForeignPieces(Timeline* timeline) {
  int compared = 0;
  for (const LogPiece& piece :
       std::vector<LogPiece>(timeline->catalog.log.rbegin(), timeline->catalog.log.rend())) {
    if (std::ranges::binary_search(timeline_.catalog.log, piece.name, {}, &LogPiece::name)) continue;
    if (piece.last.index > log_.last().index || ++compared > kMaxComparedPieces) continue;
    const absl::StatusOr<LogPart> part = ReadPiece(target_, options_.cluster, piece);
    if (ConditionOf(part.status()) == Condition::kUnreadable) return part.status();
    if (part.ok() && log_.Match(part->LinkAt(piece.last.index)) == HistoryMatch::kDifferent) {
      timeline->catalog.Erase(piece.name);
      timeline->head.add_foreign(piece.name);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<OwnTimeline::Head> OwnTimeline::FollowHead() {
  KVORUM_ASSIGN_OR_RETURN(kvorumpb::TimelineHead head, ReadHead(target_, timeline_.catalog));
  if (!head.has_to()) return timeline_.stored_head.empty() ? Head::kNone : Head::kUnexpected;
  // Only the writer changes the head, and the writer may lack this member's setting by mistake.
  if (options_.keep && head.default_keep_ms() != 0 && !upkeep_.has_marked_limit)
    upkeep_.has_marked_limit =
        target_.Write(NameOfLimitMark(timeline_.catalog), "A member has a limit.\n").ok();
  const Tip end{.link = archive::LinkOf(head.end()), .at = PositionOf(head.to())};
  const bool is_new = end.link.index > end_.link.index && end.link.index <= log_.last().index;
  if (is_new && log_.Match(end.link) != HistoryMatch::kSame) return Head::kUnexpected;
  if (head.SerializeAsString() == timeline_.stored_head && !is_new) return Head::kSame;
  timeline_.stored_head = head.SerializeAsString();
  timeline_.head = std::move(head);
  state_.SetCannotDelete(false);  // another member writes
  if (is_new) MoveEnd(end);
  Publish();
  return Head::kMoved;
}

absl::Status OwnTimeline::WriteProbe() {
  // No release lists or prunes an object of this name.
  const std::string name =
      fmt::format("{}write-check-{:016x}", timeline_.catalog.folder(), options_.member.value());
  KVORUM_RETURN_IF_ERROR(target_.Write(name, "A member checks that it can write here.\n"));
  // Storage that forbids deletion still takes the log, and keeps one such object for each member.
  target_.Remove(name).IgnoreError();
  return absl::OkStatus();
}

void OwnTimeline::MoveEnd(const Tip& end) {
  if (end.link.index > end_.link.index) advanced_ = options_.clock->Now();
  end_ = end;
  log_.Release(end.link);
  state_.SetPosition(end.link.index);
}

void OwnTimeline::UpdateRange() {
  if (timeline_.head.undecided().revision() == options_.abandon_revision) timeline_.head.clear_undecided();
  const std::optional<Position> from = timeline_.RestorableFrom(end_.link.index);
  from ? static_cast<void>(*timeline_.head.mutable_from() = MessageOf(*from)) : timeline_.head.clear_from();
  Publish();
}

void OwnTimeline::Publish() {
  const kvorumpb::TimelineHead& head = timeline_.head;
  if (const int64_t revision = head.undecided().revision();
      state_.ExchangeUndecided(revision) != revision && revision != 0) {
    KVORUM_LOG(*options_.logger, kError, "the archive has acknowledged writes that this cluster lacks",
               {"timeline", head.undecided().timeline()}, {"up-to-revision", revision});
  }
  if (!head.has_from()) return state_.SetRange(std::nullopt);
  const nanoseconds wanted = Keep() > nanoseconds(0) ? Keep() : kMinHistory;
  const bool is_cut_short = options_.keep_bytes > 0 && options_.keep_bytes <= head.cutting_limit_bytes() &&
                            head.from().unix_ms() > options_.now_ms() - Milliseconds(wanted);
  if (!state_.ExchangeCutShort(is_cut_short) && is_cut_short) {
    KVORUM_LOG(*options_.logger, kWarn, "the size limit of the archive has removed recent history",
               {"archive-keep-bytes", options_.keep_bytes}, {"wanted-history", wanted},
               {"restorable-from-revision", head.from().revision()});
  }
  const int64_t to_ms = head.complete_unix_ms() != 0 ? head.complete_unix_ms()
                                                     : std::max(end_.at.unix_ms, head.from().unix_ms());
  state_.SetRange({{.from_revision = head.from().revision(),
                    .to_revision = end_.at.revision,
                    .from_unix_seconds = std::min(head.from().unix_ms(), to_ms) / 1000,
                    .to_unix_seconds = to_ms / 1000}});
}

// ---- The log and the head.

absl::StatusOr<bool> OwnTimeline::WriteLog() {
  const size_t piece_bytes = std::min(options_.waiting_bytes.value() / 2, kMaxPieceBytes);
  // Entries that arrive during a write wait for the next turn, unless they fill a whole piece.
  for (const uint64_t taken = log_.last().index; end() < taken || log_.waiting_bytes() >= piece_bytes;) {
    Tip end = end_;
    const absl::StatusOr<EncodedLog> log = log_.After(&end, piece_bytes);
    if (!log.ok()) return false;
    KVORUM_RETURN_IF_ERROR(WritePiece(target_, &timeline_, *log, options_.codec()));
    if (++upkeep_.pieces == 1) upkeep_.merged_to = end_.link.index;
    MoveEnd(end);
    // Under heavy writes, this loop does not end.
    if (this->end() < log_.last().index) log_.Purge();
  }
  return true;
}

MonotonicTime OwnTimeline::HeadDue() const {
  if (!timeline_.head.has_to() || !IsHeadStored()) return {};
  if (timeline_.head.to().index() != end()) return written_ + kHeadInterval;
  // Write the head soon after the last entry, and then less and less often.
  return written_ +
         std::clamp<nanoseconds>(options_.clock->Now() - advanced_, kTurnInterval, options_.tick());
}

absl::StatusOr<bool> OwnTimeline::WriteHead(const Confirmer::Answer& confirmed, bool closes) {
  const MonotonicTime now = options_.clock->Now();
  KVORUM_ASSIGN_OR_RETURN(const kvorumpb::TimelineHead found, ReadHead(target_, timeline_.catalog));
  if (found.SerializeAsString() != timeline_.stored_head) return false;
  kvorumpb::TimelineHead& head = timeline_.head;
  *head.mutable_to() = MessageOf(end_.at);
  *head.mutable_end() = MessageOf(end_.link);
  head.set_silent_ms(options_.silent_ms());
  const identity::HistoryId history = options_.history();
  head.set_history(history.value);
  head.set_parent_history(history.parent);
  // A later start that lacks the setting by mistake must not delete what the setting has kept.
  if (options_.keep) head.clear_default_keep_ms();
  head.set_is_closed(closes && end() == log_.last().index);
  if (confirmed.index != 0 && confirmed.index <= end()) head.set_complete_unix_ms(confirmed.unix_ms);
  if (head.is_closed()) head.set_complete_unix_ms(options_.now_ms());
  head.set_default_unix_ms(head.complete_unix_ms());
  UpdateRange();
  KVORUM_RETURN_IF_ERROR(archive::WriteHead(target_, timeline_));
  timeline_.stored_head = head.SerializeAsString();
  written_ = now;
  return true;
}

// ---- Base backups.

bool OwnTimeline::WantsBase() const {
  if (!timeline_.head.has_from()) return options_.clock->Now() >= upkeep_.next_repair;
  const Position& last = timeline_.catalog.bases.back().at;
  // A backup with a future time was written while the clock was wrong.
  const bool is_due = std::abs(options_.now_ms() - last.unix_ms) >= Milliseconds(options_.base_interval);
  return end() > last.index && (is_due || WantsBaseToFit());
}

// Pruning frees only what precedes a base backup.
bool OwnTimeline::WantsBaseToFit() const {
  const Catalog& catalog = timeline_.catalog;
  const uint64_t limit = options_.keep_bytes;
  // A second base backup allows Prune to remove earlier timelines, which may hold data that was wiped by
  // mistake. The operator therefore gets the whole interval.
  if (limit == 0 || (catalog.bases.size() == 1 && upkeep_.earlier_bytes != 0)) return false;
  const BaseBackup& newest = catalog.bases.back();
  return LogBytesAfter(catalog, std::max(newest.at.index, upkeep_.written_base)) >=
         LogBytesPerBase(newest.bytes, limit);
}

Link OwnTimeline::LinkOf(const member::StateCopy& copy) {
  Link link = log_.LinkAt(copy.snapshot.metadata.index.value());
  link.term = copy.snapshot.metadata.term.value();
  link.unix_seconds = copy.unix_seconds;
  return link;
}

absl::Status OwnTimeline::AddBase(member::StateCopy copy, const Link& link, std::optional<Timeline> next,
                                  absl::FunctionRef<absl::Status()> between) {
  const bool begins = next.has_value();
  Timeline& timeline = next ? *next : timeline_;
  if (next && timeline.catalog.timeline.number > 1) timeline.catalog.timeline.tag = link.digest;
  // If this fails, Prune tries again.
  if (!upkeep_.unfinished.empty()) {
    const auto objects = target_.List(upkeep_.unfinished + "info");
    if (objects.ok() && objects->empty()) RemoveBase(target_, upkeep_.unfinished).IgnoreError();
  }
  const Position at{.index = link.index, .revision = copy.revision, .unix_ms = options_.now_ms()};
  upkeep_.unfinished = FolderOfBase(timeline.catalog.folder(), at);
  KVORUM_LOG(*options_.logger, kInfo, "writing a base backup to the archive", {"index", at.index},
             {"revision", at.revision}, {"timeline", timeline.catalog.timeline.Name()});
  KVORUM_ASSIGN_OR_RETURN(BaseBackup base, WriteBase(target_, timeline.catalog, std::move(copy), link,
                                                     at.unix_ms, options_.codec(), between));
  timeline.catalog.bases.push_back(std::move(base));
  upkeep_.unfinished.clear();
  upkeep_.next_cleanup = {};
  // The storage may accept backups but fail to return them. Back off until repairs are no more frequent than
  // regular base backups.
  if (!next && !timeline_.head.has_from()) {
    upkeep_.next_repair = options_.clock->Now() + upkeep_.repair_backoff;
    upkeep_.repair_backoff =
        std::min(std::max(4 * upkeep_.repair_backoff, options_.tick()), options_.base_interval);
  } else {
    upkeep_.repair_backoff = {};
  }
  if (next) {
    if (next->head.has_parting()) {
      KVORUM_LOG(*options_.logger, kWarn,
                 "this member's Raft log does not continue the archived log; starting a new timeline",
                 {"timeline", next->catalog.timeline.Name()}, {"parent", next->head.parting().parent()},
                 {"last-common-index", next->head.parting().common().index()});
    }
    timeline_ = *std::move(next);
    ResetUpkeep();
  }
  upkeep_.written_base = at.index;
  if (begins || end() < link.index) {
    MoveEnd({.link = link,
             .at = {.index = at.index,
                    .revision = at.revision,
                    .unix_ms = link.unix_seconds == 0 ? at.unix_ms : link.unix_seconds * 1000}});
  }
  advanced_ = options_.clock->Now();
  UpdateRange();
  return absl::OkStatus();
}

// ---- Upkeep.

absl::Status OwnTimeline::RunUpkeep(absl::FunctionRef<absl::Status()> check_not_stopping) {
  const MonotonicTime now = options_.clock->Now();
  if (now >= upkeep_.next_scrub) {
    KVORUM_ASSIGN_OR_RETURN(const uint64_t bytes, upkeep_.scrub.Step(target_, &timeline_, *options_.logger));
    upkeep_.next_scrub = now + options_.tick() * static_cast<int64_t>(1 + bytes / kScrubBytes);
    UpdateRange();
  }
  MonotonicTime log_due = now + kTurnInterval;
  const auto between = [&]() -> absl::Status {
    KVORUM_RETURN_IF_ERROR(check_not_stopping());
    if (options_.clock->Now() < log_due) return absl::OkStatus();
    KVORUM_RETURN_IF_ERROR(WriteLog().status());
    log_due = options_.clock->Now() + kTurnInterval;
    return absl::OkStatus();
  };
  InterleavedTarget target(&target_, between);
  if (upkeep_.pieces >= kPiecesToMerge) {
    upkeep_.pieces = 0;
    KVORUM_RETURN_IF_ERROR(MergePieces(target, &timeline_, upkeep_.merged_to, end(), options_.codec()));
  }
  timeline_.NoteTime(options_.now_ms(), timeline_.LastWritten());
  const bool is_due = now >= upkeep_.next_cleanup || (!upkeep_.was_too_large && IsTooLarge());
  if (!is_due || !timeline_.RestorableFrom(end())) return absl::OkStatus();
  const uint64_t end_before = end();
  absl::Status cleaned = PruneAndMerge(target);
  // The pruning may not have counted the log that was written meanwhile.
  upkeep_.was_too_large = IsTooLarge(LogBytesAfter(timeline_.catalog, end_before));
  state_.SetCannotDelete(!cleaned.ok() && !absl::IsAborted(cleaned) &&
                         upkeep_.cleanup_backoff > nanoseconds(0));
  // Back off after a failure, so that storage that forbids deletion still receives the log.
  upkeep_.cleanup_backoff = cleaned.ok() ? nanoseconds(0)
                                         : std::clamp<nanoseconds>(2 * upkeep_.cleanup_backoff,
                                                                   2 * options_.tick(), kCleanupInterval);
  upkeep_.next_cleanup = options_.clock->Now() + (cleaned.ok() ? kCleanupInterval : upkeep_.cleanup_backoff);
  UpdateRange();
  return cleaned;
}

nanoseconds OwnTimeline::Keep() const {
  return options_.keep.value_or(std::chrono::milliseconds(timeline_.head.default_keep_ms()));
}

bool OwnTimeline::IsTooLarge(uint64_t ignored_bytes) const {
  return options_.keep_bytes > 0 &&
         timeline_.catalog.bytes() - ignored_bytes + upkeep_.earlier_bytes.value_or(0) > options_.keep_bytes;
}

absl::Status OwnTimeline::PruneAndMerge(Target& target) {
  KVORUM_RETURN_IF_ERROR(ApplyLimitMark(target, timeline_.catalog, timeline_.head));
  const int64_t now_ms = options_.now_ms();
  const Retention retention{
      .now_ms = now_ms,
      .keep_ms = now_ms < timeline_.head.hold_until_unix_ms() ? 0 : Milliseconds(Keep()),
      .keep_bytes = options_.keep_bytes,
      .silent_ms = options_.silent_ms()};
  KVORUM_ASSIGN_OR_RETURN(upkeep_.earlier_bytes, Prune(target, &timeline_, retention, *options_.logger));
  const std::vector<BaseBackup> bases = timeline_.catalog.bases;
  // The previous writer may have been interrupted while merging. Looking further back would cost more than it
  // saves.
  if (!upkeep_.merged_base && !bases.empty())
    upkeep_.merged_base = bases[bases.size() - std::min<size_t>(bases.size(), 3)].at.index;
  for (size_t i = 1; i < bases.size(); ++i) {
    if (bases[i].at.index <= upkeep_.merged_base) continue;
    KVORUM_RETURN_IF_ERROR(
        MergePieces(target, &timeline_, bases[i - 1].at.index, bases[i].at.index, options_.codec()));
    upkeep_.merged_base = bases[i].at.index;
  }
  return absl::OkStatus();
}

}  // namespace kvorum::archive
