#include "operations/archive/format/timeline.h"

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "base/status.h"
#include "operations/archive/format/base_backup.h"
#include "operations/archive/format/pack.h"

namespace kvorum::archive {
namespace {

/// The head lists at most this many corrupt objects, and drops the oldest.
constexpr int kMaxCorruptObjects = 256;
constexpr int64_t kLeapMs = 3'600'000;
constexpr int64_t kHoldMs = 24 * kLeapMs;
/// How many pieces from early releases are searched for the last request.
constexpr size_t kMaxPiecesBack = 16;

/// Returns the link at the end of `last`. Early releases wrote no links, so the link is computed from the
/// last request, which may be in an earlier piece.
absl::StatusOr<Link> LinkAtEnd(Target& target, const Catalog& catalog, LogPart last) {
  Link link = last.LinkAt(last.entries.back().index.value());
  for (size_t back = 0; link.witness == 0 && !last.previous && back < kMaxPiecesBack; ++back) {
    const uint64_t before = last.entries.front().index.value() - 1;
    const auto piece = std::ranges::find_if(catalog.log, [before](const LogPiece& candidate) {
      return candidate.first <= before && before <= candidate.last.index;
    });
    if (piece == catalog.log.end()) break;
    absl::StatusOr<LogPart> earlier = ReadPiece(target, catalog.cluster, *piece);
    if (IsLost(earlier.status())) break;
    KVORUM_RETURN_IF_ERROR(earlier.status());
    earlier->entries.resize(before - piece->first + 1);
    earlier->entries.append_range(last.entries);
    last = *std::move(earlier);
    link = last.LinkAt(link.index);
  }
  return link;
}

}  // namespace

void Timeline::Discard(const std::string& name) {
  catalog.Erase(name);
  if (head.damaged_size() == kMaxCorruptObjects) head.mutable_damaged()->DeleteSubrange(0, 1);
  head.add_damaged(name);
}

void Timeline::EraseCorrupt() {
  for (const std::string& name : head.damaged()) catalog.Erase(name);
}

void Timeline::NoteTime(int64_t now_ms, int64_t last_written) {
  if (now_ms - last_written > kLeapMs && head.hold_until_unix_ms() < now_ms + kHoldMs - kLeapMs)
    head.set_hold_until_unix_ms(now_ms + kHoldMs);
  if (head.hold_until_unix_ms() > now_ms + kHoldMs + kLeapMs)
    head.clear_hold_until_unix_ms();  // the clock was corrected
}

std::optional<Position> Timeline::RestorableFrom(uint64_t index) const {
  const std::vector<Catalog::RestorableRange> ranges = catalog.RestorableRanges();
  if (ranges.empty() || ranges.back().to.index < index) return std::nullopt;
  return ranges.back().from;
}

int64_t Timeline::LastWritten() const {
  if (head.complete_unix_ms() != 0 || catalog.bases.empty()) return head.complete_unix_ms();
  return std::max(catalog.bases.back().at.unix_ms, catalog.End().unix_ms);
}

uint64_t Timeline::LastIndex() const { return std::max(catalog.LastIndex(), head.to().index()); }

static int64_t NumberAfter(std::string_view label, std::string_view origin) {
  const size_t at = origin.find(label);
  if (!origin.starts_with(kForcedOrigin) || at == std::string_view::npos) return 0;
  origin.remove_prefix(at + label.size());
  int64_t number = 0;
  std::from_chars(std::to_address(origin.begin()), std::to_address(origin.end()), number);
  return number;
}

int64_t ForcedRevisionOf(std::string_view origin) { return NumberAfter(kForcedOrigin, origin); }

int64_t RaisedRevisionOf(std::string_view origin) { return NumberAfter(kRaisedTo, origin); }

std::string NameOfHead(const Catalog& catalog) { return catalog.folder() + "head"; }

absl::StatusOr<kvorumpb::TimelineHead> ReadHead(Target& target, const Catalog& catalog) {
  const absl::StatusOr<std::string> object = target.Read(NameOfHead(catalog));
  const absl::StatusOr<std::string> message = object.ok() ? UnpackHead(*object) : object;
  if (!message.ok() && !IsLost(message.status())) return message.status();
  kvorumpb::TimelineHead head;
  if (!message.ok() || !head.ParseFromString(*message)) head.Clear();
  // 1.1.0 has written the head, and its members may have had any limit.
  if (head.default_unix_ms() != head.complete_unix_ms()) head.clear_default_keep_ms();
  return head;
}

std::string NameOfLimitMark(const Catalog& catalog) { return catalog.folder() + "has-limit"; }

absl::Status ApplyLimitMark(Target& target, const Catalog& catalog, kvorumpb::TimelineHead& head) {
  if (head.default_keep_ms() == 0) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const auto marks, target.List(NameOfLimitMark(catalog)));
  if (!marks.empty()) head.clear_default_keep_ms();
  return absl::OkStatus();
}

absl::Status WriteHead(Target& target, const Timeline& timeline) {
  return target.Write(NameOfHead(timeline.catalog), Pack(timeline.head.SerializeAsString(), ""));
}

absl::StatusOr<Timeline> ReadTimeline(Target& target, Catalog catalog) {
  KVORUM_ASSIGN_OR_RETURN(kvorumpb::TimelineHead head, ReadHead(target, catalog));
  for (const std::string& name : head.foreign()) catalog.Erase(name);
  return Timeline{.catalog = std::move(catalog), .head = head, .stored_head = head.SerializeAsString()};
}

absl::StatusOr<LogPart> ReadPiece(Target& target, ClusterId cluster, const LogPiece& piece) {
  KVORUM_ASSIGN_OR_RETURN(const std::string object, target.Read(piece.name));
  return DecodeLog(cluster, piece, object);
}

absl::StatusOr<std::optional<Tip>> ReadEnd(Target& target, Timeline* timeline) {
  const Catalog& catalog = timeline->catalog;
  // If the head is readable but an object lacks its key, the old key was dropped too early. Discard the
  // object, so that a new base backup is written.
  const auto is_unusable = [timeline](const absl::Status& status) {
    return ConditionOf(status) == Condition::kCorrupt || (IsLocked(status) && timeline->head.has_to());
  };
  std::optional<Tip> end;
  while (!end && !catalog.bases.empty()) {
    const absl::StatusOr<BaseInfo> base = ReadBaseInfo(target, catalog.cluster, catalog.bases.back());
    if (is_unusable(base.status())) {
      timeline->Discard(std::string(catalog.bases.back().folder));
      continue;
    }
    KVORUM_RETURN_IF_ERROR(base.status());
    end = base->tip;
  }
  while (!catalog.log.empty()) {
    const LogPiece piece =
        std::ranges::max(catalog.log, {}, [](const LogPiece& candidate) { return candidate.last.index; });
    if (end && piece.last.index < end->link.index) break;
    absl::StatusOr<LogPart> part = ReadPiece(target, catalog.cluster, piece);
    if (is_unusable(part.status())) {
      timeline->Discard(piece.name);
      continue;
    }
    KVORUM_RETURN_IF_ERROR(part.status());
    KVORUM_ASSIGN_OR_RETURN(const Link link, LinkAtEnd(target, catalog, *std::move(part)));
    return Tip{.link = link, .at = piece.last};
  }
  return end;
}

}  // namespace kvorum::archive
