#include "operations/archive/writer/survey.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/format/base_backup.h"
#include "operations/archive/format/pack.h"
#include "operations/archive/writer/archiver_options.h"
#include "operations/archive/writer/later_writes.h"

namespace kvorum::archive {

absl::StatusOr<Survey> Survey::Begin(Target* target, OwnLog* log, Member member) {
  Survey survey(target, log, std::move(member));
  KVORUM_ASSIGN_OR_RETURN(survey.catalogs_, ReadCatalogs(*target, survey.member_.cluster));
  const std::vector<Catalog> existing = Existing(survey.catalogs_);
  if (!existing.empty()) survey.highest_ = existing.back().timeline;
  std::ranges::reverse(survey.catalogs_);
  return survey;
}

absl::Status Survey::CheckExists(std::string_view place) const {
  bool is_listed = false;
  for (const Catalog& catalog : catalogs_) {
    std::vector<std::string> names;
    if (catalog.has_head) names.push_back(NameOfHead(catalog));
    for (const BaseBackup& base : catalog.bases) names.push_back(base.folder + "info");
    for (const std::string& name : names) {
      is_listed = true;
      const absl::StatusOr<std::string> object = target_->Read(name);
      // Evaluate deals with other keys, and with storage that fails.
      if (!IsLost(object.ok() ? UnpackHead(*object).status() : object.status())) return absl::OkStatus();
    }
  }
  return absl::FailedPreconditionError(fmt::format(
      "the archive that this cluster has written to {} {}. Check that the volume is mounted, and that "
      "--archive is the same storage on all members. To start a new archive there, run `kvorumctl settings "
      "reset archive`",
      place, is_listed ? "cannot be read back" : "is missing"));
}

absl::StatusOr<bool> Survey::Open(const Catalog& catalog) {
  const auto read = [&]() -> absl::StatusOr<bool> {
    KVORUM_ASSIGN_OR_RETURN(timeline_, ReadTimeline(*target_, catalog));
    timeline_.EraseCorrupt();
    seen_ms_ = std::max(seen_ms_, timeline_.head.complete_unix_ms());
    KVORUM_RETURN_IF_ERROR(ApplyLimitMark(*target_, catalog, timeline_.head));
    all_have_default_ &= timeline_.head.default_keep_ms() != 0;
    KVORUM_ASSIGN_OR_RETURN(const std::optional<Tip> end, ReadEnd(*target_, &timeline_));
    end_ = end.value_or(Tip());
    return end.has_value();
  };
  absl::StatusOr<bool> opened = !catalog.empty() ? read() : false;
  // An unencrypted timeline is not continued with a key. The key of an older timeline may have been retired.
  const bool is_ignored =
      ConditionOf(opened.status()) == Condition::kForeign || (newest_match_ && IsLocked(opened.status()));
  return is_ignored ? false : opened;
}

HistoryMatch Survey::MatchEnd() {
  const HistoryMatch match = log_->Match(end_.link);
  if (match != HistoryMatch::kUnknown) return match;
  if (!member_.origin.empty() && member_.origin != timeline_.head.origin()) return HistoryMatch::kDifferent;
  // A snapshot has advanced this member past the last request. If the cluster had forked, the snapshot's
  // sender would have noticed.
  const Link own = log_->LinkAt(end_.link.index);
  return !member_.is_alone && own.witness == 0 && own.term == end_.link.term ? HistoryMatch::kSame : match;
}

absl::StatusOr<Survey::Verdict> Survey::Evaluate(uint64_t committed) {
  for (; evaluated_ < catalogs_.size(); ++evaluated_, is_open_ = false) {
    if (!is_open_) {
      KVORUM_ASSIGN_OR_RETURN(is_open_, Open(catalogs_[evaluated_]));
      if (!is_open_) continue;
    }
    const bool is_ahead = end_.link.index > log_->last().index;
    if (is_ahead && committed == 0) return Verdict::kNeedsCommitIndex;
    if (is_ahead && committed >= end_.link.index) return Verdict::kLagging;
    const HistoryMatch match = is_ahead ? HistoryMatch::kDifferent : MatchEnd();
    if (match == HistoryMatch::kSame) {
      const bool is_highest = timeline_.catalog.timeline == highest_;
      if (is_highest && member_.writes && member_.has_quorum) RecordEndOfOlderTimelines();
      if (is_highest || !member_.writes || !IsInactive(newest_)) return Verdict::kOwn;
      // A newer timeline was a test restore, or is unusable. Restores choose the highest number, so fork to
      // get a higher one.
      superseded_ = std::exchange(newest_, timeline_);
      newest_match_ = HistoryMatch::kDifferent;
      evaluated_ = catalogs_.size();
      break;
    }
    if (newest_match_) continue;
    newest_match_ = match;
    newest_ = timeline_;
  }
  return newest_match_ == HistoryMatch::kUnknown ? Verdict::kUnknown : Verdict::kNone;
}

bool Survey::IsInactive(const Timeline& timeline) const {
  return timeline.head.is_closed() ||
         timeline.LastWritten() < member_.now_ms - InactivityTimeoutMs(timeline.head);
}

/// Records in the head that the older timelines have ended. Until then, a restore cannot tell which of two
/// clusters is meant.
void Survey::RecordEndOfOlderTimelines() {
  if (!timeline_.head.has_parting()) return;
  kvorumpb::Parting& parting = *timeline_.head.mutable_parting();
  int64_t seen = parting.seen_unix_ms();
  for (const Catalog& catalog : std::span(catalogs_).subspan(evaluated_ + 1)) {
    const absl::StatusOr<Timeline> older = catalog.has_head ? ReadTimeline(*target_, catalog) : Timeline();
    // This timeline does not depend on the older one, so an unreadable older head is skipped.
    if (!older.ok() || older->head.complete_unix_ms() <= parting.seen_unix_ms()) continue;
    if (!IsInactive(*older)) return;
    seen = std::max(seen, older->head.complete_unix_ms());
  }
  parting.set_seen_unix_ms(seen);
}

uint64_t Survey::bytes() const {
  uint64_t bytes = 0;
  for (const Catalog& catalog : catalogs_) bytes += catalog.bytes();
  return bytes;
}

size_t Survey::objects() const {
  size_t objects = 0;
  for (const Catalog& catalog : catalogs_) {
    objects += catalog.log.size();
    for (const BaseBackup& base : catalog.bases) objects += base.parts + 1;
  }
  return objects;
}

int64_t Survey::DefaultKeepMs() const {
  if (!highest_) return Milliseconds(kDefaultKeep);
  if (!all_have_default_) return 0;
  if (newest_match_) return Milliseconds(kDefaultKeep);
  // The timeline was ignored, usually because the archive has just got its first key.
  const Catalog catalog{.cluster = member_.cluster, .timeline = *highest_};
  auto head = ReadHead(target_->WithoutKeys(), catalog);
  const bool is_known = head.ok() && ApplyLimitMark(*target_, catalog, *head).ok();
  return is_known && head->default_keep_ms() != 0 ? Milliseconds(kDefaultKeep) : 0;
}

absl::StatusOr<Timeline> Survey::Fork() {
  Timeline next{.catalog = {.cluster = member_.cluster, .timeline = {}}, .head = {}};
  if (highest_) next.catalog.timeline.number = highest_->number + 1;
  next.head.set_origin(member_.origin.empty() ? newest_.head.origin() : member_.origin);
  next.head.set_default_keep_ms(DefaultKeepMs());
  if (!newest_match_) return next;
  kvorumpb::Parting& parting = *next.head.mutable_parting();
  parting.set_parent(newest_.catalog.timeline.Name());
  parting.set_is_gap(newest_match_ == HistoryMatch::kUnknown);
  parting.set_seen_unix_ms(seen_ms_);
  parting.set_is_raised(next.head.origin() != newest_.head.origin() &&
                        log_->last().revision > newest_.catalog.End().revision);
  next.NoteTime(member_.now_ms, newest_.LastWritten());
  KVORUM_ASSIGN_OR_RETURN(const std::optional<Position> common, LastCommon(newest_.catalog));
  if (common) *parting.mutable_common() = MessageOf(*common);
  KVORUM_ASSIGN_OR_RETURN(const bool lacks_writes,
                          superseded_ ? HasServedFrom(*superseded_) : LacksWrites(next.head));
  if (lacks_writes) {
    const Catalog& ahead = (superseded_ ? *superseded_ : newest_).catalog;
    next.head.mutable_undecided()->set_timeline(ahead.timeline.Name());
    next.head.mutable_undecided()->set_revision(HighestRevision(std::span(&ahead, 1)));
  } else if (const auto& last = (superseded_ ? *superseded_ : newest_).head;
             last.has_undecided() && IsOfOwnHistory(last)) {
    // What the superseded timeline lacked is this member's own data.
    if (superseded_ && last.undecided().timeline() == parting.parent()) return next;
    *next.head.mutable_undecided() = last.undecided();
  }
  return next;
}

bool Survey::IsOfOwnHistory(const kvorumpb::TimelineHead& head) const {
  const identity::HistoryId& own = member_.history;
  return head.history() != 0 &&
         (head.history() == own.value || (own.is_forced() && head.history() == own.parent));
}

absl::StatusOr<bool> Survey::HasServedFrom(const Timeline& other) {
  const kvorumpb::TimelineHead& head = other.head;
  const uint64_t own = member_.history.value;
  const bool is_forced = head.origin() != newest_.head.origin() && ForcedRevisionOf(head.origin()) != 0;
  // A second forced start from the same history, possibly of another survivor.
  if (is_forced && member_.history.is_forced() && head.parent_history() == member_.history.parent)
    return HasWritesBeyond(*target_, other, ForcedRevisionOf(newest_.head.origin()));
  if (own == 0 || (head.history() != own && !(is_forced && head.parent_history() == own))) return false;
  return HasWritesBeyond(*target_, other,
                         is_forced ? ForcedRevisionOf(head.origin()) : head.parting().common().revision());
}

absl::StatusOr<bool> Survey::LacksWrites(const kvorumpb::TimelineHead& next) {
  if (newest_match_ != HistoryMatch::kDifferent) return false;
  if (next.parting().has_common())
    return HasWritesAfter(*target_, newest_.catalog, next.parting().common().index());
  const identity::HistoryId& own = member_.history;
  if (next.origin() == newest_.head.origin()) return own.value != 0 && newest_.head.history() == own.value;
  // A forced start has replaced the log, so only the revisions can be compared.
  const int64_t forced_at = ForcedRevisionOf(next.origin());
  const bool is_second_attempt = own.is_forced() && newest_.head.parent_history() == own.parent &&
                                 ForcedRevisionOf(newest_.head.origin()) >= forced_at;
  if (forced_at == 0 || (!IsOfOwnHistory(newest_.head) && !is_second_attempt)) return false;
  return HasWritesBeyond(*target_, newest_, forced_at);
}

/// Finds the last common entry by binary search. From the oldest entry on, the comparison with this log is
/// first unknown, then equal, and then different.
absl::StatusOr<std::optional<Position>> Survey::LastCommon(const Catalog& catalog) {
  uint64_t low = catalog.bases.empty() ? 1 : catalog.bases.front().at.index;
  uint64_t high = std::min(catalog.LastIndex(), log_->last().index);
  std::optional<Position> common;
  if (!catalog.bases.empty() && low <= high) {
    const absl::StatusOr<BaseInfo> base = ReadBaseInfo(*target_, member_.cluster, catalog.bases.front());
    if (!base.ok() && !IsUnusable(base.status())) return base.status();
    if (base.ok() && log_->Match(base->tip.link) == HistoryMatch::kSame) common = base->tip.at;
    ++low;
  }
  while (low <= high) {
    const uint64_t middle = low + (high - low) / 2;
    const auto piece = std::ranges::find_if(catalog.log, [middle](const LogPiece& candidate) {
      return candidate.first <= middle && middle <= candidate.last.index;
    });
    const absl::StatusOr<LogPart> part =
        piece == catalog.log.end() ? absl::NotFoundError("") : ReadPiece(*target_, member_.cluster, *piece);
    if (!part.ok() && !IsUnusable(part.status())) return part.status();
    const HistoryMatch match = part.ok() ? log_->Match(part->LinkAt(middle)) : HistoryMatch::kUnknown;
    if (match == HistoryMatch::kSame) {
      common = *std::ranges::lower_bound(part->marks, middle, {}, &Position::index);
      common->index = middle;
    }
    match == HistoryMatch::kDifferent ? high = middle - 1 : low = middle + 1;
  }
  return common;
}

}  // namespace kvorum::archive
