#include "archive/survey.h"

#include <algorithm>
#include <utility>

#include "archive/base_copy.h"
#include "archive/encryption.h"
#include "base/status.h"

namespace kvorum::archive {

absl::StatusOr<Survey> Survey::Begin(Target* target, OwnLog* log, Member member) {
  Survey survey(target, log, std::move(member));
  KVORUM_ASSIGN_OR_RETURN(survey.catalogs_, ReadCatalogs(*target, survey.member_.cluster));
  std::ranges::reverse(survey.catalogs_);
  return survey;
}

absl::StatusOr<bool> Survey::Open(const Catalog& catalog) {
  const auto read = [&]() -> absl::StatusOr<bool> {
    KVORUM_ASSIGN_OR_RETURN(timeline_, ReadTimeline(*target_, catalog));
    timeline_.EraseDamaged();
    seen_ms_ = std::max(seen_ms_, timeline_.head.complete_unix_ms());
    KVORUM_ASSIGN_OR_RETURN(const std::optional<Tip> end, ReadEnd(*target_, &timeline_));
    end_ = end.value_or(Tip());
    return end.has_value();
  };
  absl::StatusOr<bool> opened = !catalog.empty() ? read() : false;
  // What is not encrypted is not continued with a key. The key of an older timeline may be given up.
  const bool is_passed_over = IsNotEncrypted(opened.status()) || (kinship_ && LacksKey(opened.status()));
  return is_passed_over ? false : opened;
}

Kinship Survey::KinshipOfEnd() {
  const Kinship kinship = log_->Knows(end_.link);
  if (kinship != Kinship::kUnknown) return kinship;
  if (!member_.origin.empty() && member_.origin != timeline_.head.origin()) return Kinship::kOther;
  // A snapshot has taken this member past the last request. Had its cluster forked, the sender would have
  // noticed.
  const Link own = log_->LinkAt(end_.link.index);
  return !member_.is_alone && own.witness == 0 && own.term == end_.link.term ? Kinship::kSame : kinship;
}

absl::StatusOr<Survey::Verdict> Survey::Judge(uint64_t committed) {
  for (; judged_ < catalogs_.size(); ++judged_, is_open_ = false) {
    if (!is_open_) {
      KVORUM_ASSIGN_OR_RETURN(is_open_, Open(catalogs_[judged_]));
      if (!is_open_) continue;
    }
    const bool is_ahead = end_.link.index > log_->last().index;
    if (is_ahead && committed == 0) return Verdict::kAsk;
    if (is_ahead && committed >= end_.link.index) return Verdict::kLater;
    const Kinship kinship = is_ahead ? Kinship::kOther : KinshipOfEnd();
    if (kinship == Kinship::kSame) {
      const bool is_silent =
          newest_.head.is_closed() || newest_.LastWritten() < member_.now_ms - member_.silent_ms;
      if (!kinship_ || !member_.leads || !is_silent) return Verdict::kOwn;
      // A newer one was a trial, or was given up. Restores follow the highest number, so that has to be ours.
      newest_ = timeline_;
      kinship_ = Kinship::kOther;
      break;
    }
    if (kinship_) continue;
    kinship_ = kinship;
    newest_ = timeline_;
  }
  return kinship_ == Kinship::kUnknown ? Verdict::kUnknown : Verdict::kNone;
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
    for (const BaseCopy& base : catalog.bases) objects += base.parts + 1;
  }
  return objects;
}

absl::StatusOr<Timeline> Survey::Fork() {
  Timeline next{.catalog = {.cluster = member_.cluster, .timeline = {}}, .head = {}};
  const auto last = std::ranges::find_if_not(catalogs_, &Catalog::empty);
  if (last != catalogs_.end()) next.catalog.timeline.number = last->timeline.number + 1;
  next.head.set_origin(member_.origin.empty() ? newest_.head.origin() : member_.origin);
  if (!kinship_) return next;
  kvorumpb::Parting& parting = *next.head.mutable_parting();
  parting.set_parent(newest_.catalog.timeline.Name());
  parting.set_is_gap(kinship_ == Kinship::kUnknown);
  parting.set_seen_unix_ms(seen_ms_);
  next.NoteTime(member_.now_ms, newest_.LastWritten());
  KVORUM_ASSIGN_OR_RETURN(const std::optional<Position> common, LastCommon(newest_.catalog));
  if (common) *parting.mutable_common() = MessageOf(*common);
  return next;
}

/// From the oldest entry on, this log first has nothing to compare, then the same, and then something else.
absl::StatusOr<std::optional<Position>> Survey::LastCommon(const Catalog& catalog) {
  uint64_t low = catalog.bases.empty() ? 1 : catalog.bases.front().at.index;
  uint64_t high = std::min(catalog.LastIndex(), log_->last().index);
  std::optional<Position> common;
  if (!catalog.bases.empty() && low <= high) {
    const absl::StatusOr<BaseInfo> base = ReadBaseInfo(*target_, member_.cluster, catalog.bases.front());
    if (!base.ok() && !IsLost(base.status()) && !LacksKey(base.status())) return base.status();
    if (base.ok() && log_->Knows(base->tip.link) == Kinship::kSame) common = base->tip.at;
    ++low;
  }
  while (low <= high) {
    const uint64_t middle = low + (high - low) / 2;
    const auto piece = std::ranges::find_if(catalog.log, [middle](const LogPiece& one) {
      return one.first <= middle && middle <= one.last.index;
    });
    const absl::StatusOr<LogPart> part =
        piece == catalog.log.end() ? absl::NotFoundError("") : ReadPiece(*target_, member_.cluster, *piece);
    if (!part.ok() && !IsLost(part.status()) && !LacksKey(part.status())) return part.status();
    const Kinship kinship = part.ok() ? log_->Knows(part->LinkAt(middle)) : Kinship::kUnknown;
    if (kinship == Kinship::kSame) {
      common = *std::ranges::lower_bound(part->marks, middle, {}, &Position::index);
      common->index = middle;
    }
    kinship == Kinship::kOther ? high = middle - 1 : low = middle + 1;
  }
  return common;
}

}  // namespace kvorum::archive
