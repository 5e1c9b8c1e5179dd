#include "operations/archive/writer/upkeep.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "operations/archive/format/base_backup.h"
#include "operations/archive/format/pack.h"
#include "operations/archive/reader/log_reader.h"
#include "operations/archive/writer/archiver_options.h"

namespace kvorum::archive {
namespace {

/// Pieces of this size are not merged, because merging one costs as much as writing it did.
constexpr size_t kLargePieceBytes = size_t{1} << 20;
/// The limit on the uncompressed entries of a merged piece, which can be much larger than the piece. A
/// restore needs about ten times as much memory.
constexpr size_t kMaxMergedBytes = size_t{8} << 20;
/// An unfinished base backup that is older than this counts as abandoned.
constexpr std::chrono::milliseconds kMaxBackupDuration = std::chrono::hours(24);
/// A timeline with an unreadable head counts as ended after this long without a change.
constexpr std::chrono::milliseconds kMaxIdleTime = std::chrono::hours(24);

void Discard(Timeline* timeline, const std::string& name, const absl::Status& reason, Logger& logger) {
  KVORUM_LOG(logger, kError, "a part of the archive cannot be read", {"name", name}, {"error", reason});
  timeline->Discard(name);
}

bool IsLarge(const LogPiece& piece) { return piece.bytes >= kLargePieceBytes; }

/// Merges a prefix of the consecutive `pieces`, and returns how many pieces were handled.
absl::StatusOr<size_t> MergePrefix(Target& target, Timeline* timeline, std::span<const LogPiece> pieces,
                                   Codec codec) {
  LogPart merged;
  Link end;
  size_t bytes = 0;
  size_t count = 0;
  for (; count < pieces.size() && !IsLarge(pieces[count]); ++count) {
    absl::StatusOr<LogPart> part = ReadPiece(target, timeline->catalog.cluster, pieces[count]);
    if (ConditionOf(part.status()) == Condition::kCorrupt || IsLocked(part.status())) {
      timeline->Discard(pieces[count].name);
      return count + 1;
    }
    KVORUM_RETURN_IF_ERROR(part.status());
    for (const raft::Entry& entry : part->entries) bytes += sizeof(entry) + entry.data.size();
    if (bytes > kMaxMergedBytes) break;
    if (count == 0) {
      merged.previous = part->previous;
      end = part->LinkAt(pieces[0].first - 1);
    }
    // Never merge across a splice, because readers detect splices only at the boundaries of pieces.
    if (!Stitch(&end, &*part).ok()) break;
    for (raft::Entry& entry : part->entries) merged.entries.push_back(std::move(entry));
    for (const Position& mark : part->marks) {
      if (!merged.marks.empty() && merged.marks.back().unix_ms == mark.unix_ms) merged.marks.pop_back();
      merged.marks.push_back(mark);
    }
  }
  if (count < 2) return 1;
  const EncodedLog log{
      .chunks = ToChunks(merged.entries), .marks = merged.marks, .previous = merged.previous};
  KVORUM_RETURN_IF_ERROR(WritePiece(target, timeline, log, codec));
  const LogPiece written{.first = pieces[0].first,
                         .last = log.marks.back(),
                         .name = NameOfLog(timeline->catalog.folder(), pieces[0].first, log.marks.back())};
  // Read the merged piece back, because it is about to become the only copy of these entries.
  const absl::Status read_back = ReadPiece(target, timeline->catalog.cluster, written).status();
  if (IsLost(read_back)) timeline->Discard(written.name);
  KVORUM_RETURN_IF_ERROR(IsLost(read_back) ? absl::OkStatus() : read_back);
  for (const LogPiece& piece : pieces.first(read_back.ok() ? count : 0)) {
    if (piece.name == written.name) continue;
    KVORUM_RETURN_IF_ERROR(target.Remove(piece.name));
    timeline->catalog.Erase(piece.name);
  }
  return count;
}

class Pruner {
 public:
  Pruner(Target* target, const Retention& retention, Logger* logger)
      : target_(*target), retention_(retention), logger_(*logger) {}

  absl::StatusOr<uint64_t> Run(Timeline* own) {
    KVORUM_ASSIGN_OR_RETURN(std::vector<Catalog> all, ReadCatalogs(target_, own->catalog.cluster));
    std::erase_if(all,
                  [own](const Catalog& candidate) { return candidate.timeline > own->catalog.timeline; });
    for (const Catalog& catalog : all) bytes_ += catalog.bytes();
    for (Catalog& catalog : all) {
      for (const std::string& name : catalog.leftovers) KVORUM_RETURN_IF_ERROR(target_.Remove(name));
      for (const BaseBackup& base : catalog.unfinished) {
        if (base.at.unix_ms < retention_.now_ms - kMaxBackupDuration.count())
          KVORUM_RETURN_IF_ERROR(Remove(base));
      }
      if ((retention_.keep_ms == 0 && retention_.keep_bytes == 0) || own->catalog.bases.empty()) continue;
      const bool is_own = catalog.timeline == own->catalog.timeline;
      if (!is_own && own->head.has_undecided()) continue;
      KVORUM_RETURN_IF_ERROR(is_own ? Shorten(own, &catalog) : PruneEarlier(&catalog, own));
    }
    uint64_t earlier_bytes = 0;
    for (const Catalog& catalog : all) {
      if (catalog.timeline != own->catalog.timeline) earlier_bytes += catalog.bytes();
    }
    return earlier_bytes;
  }

 private:
  bool IsTooOld(int64_t unix_ms) const {
    return retention_.keep_ms > 0 && unix_ms <= retention_.now_ms - retention_.keep_ms;
  }
  bool IsTooLarge() const { return retention_.keep_bytes > 0 && bytes_ > retention_.keep_bytes; }

  absl::Status Remove(const BaseBackup& base) {
    bytes_ -= std::min(bytes_, base.bytes);
    return RemoveBase(target_, base.folder);
  }

  /// Returns whether all of `base` is readable, and discards `base` if not.
  absl::StatusOr<bool> VerifyBase(Timeline* timeline, const BaseBackup& base) {
    absl::Status status = ReadBaseInfo(target_, timeline->catalog.cluster, base).status();
    for (uint32_t part = 0; part < base.parts && status.ok(); ++part) {
      const absl::StatusOr<std::string> object = target_.Read(PartName(base.folder, part));
      status = object.ok() ? Unpack(*object).status() : object.status();
    }
    if (!status.ok() && !IsUnusable(status)) return status;
    if (!status.ok()) Discard(timeline, base.folder, status, logger_);
    return status.ok();
  }

  /// Removes the oldest base backup while the next one covers everything that must be kept. Unlike the
  /// catalog of `timeline`, `listed` includes corrupt objects.
  absl::Status Shorten(Timeline* timeline, Catalog* listed) {
    Catalog* const usable = &timeline->catalog;
    KVORUM_RETURN_IF_ERROR(FinishRemoving(listed));
    while (usable->bases.size() > 1) {
      const BaseBackup next = usable->bases[1];
      const bool is_too_old = IsTooOld(std::max(usable->bases[0].at.unix_ms, next.at.unix_ms));
      if (!is_too_old && !IsTooLarge()) break;
      KVORUM_ASSIGN_OR_RETURN(const bool is_good,
                              listed->Has(next.folder) ? VerifyBase(timeline, next) : false);
      if (!is_good) break;
      KVORUM_RETURN_IF_ERROR(RemoveBefore(listed, &next));
      timeline->head.set_cutting_limit_bytes(is_too_old ? 0 : retention_.keep_bytes);
      usable->bases.erase(usable->bases.begin());
      std::erase_if(usable->log,
                    [&next](const LogPiece& piece) { return piece.last.index <= next.at.index; });
    }
    return absl::OkStatus();
  }

  /// Removes what an interrupted removal has left behind.
  absl::Status FinishRemoving(Catalog* listed) {
    if (listed->bases.empty() || listed->log.empty()) return absl::OkStatus();
    const BaseBackup first = listed->bases.front();
    const bool is_due = IsTooOld(first.at.unix_ms) || IsTooLarge();
    return is_due && listed->log.front().last.index <= first.at.index ? RemoveBefore(listed, &first)
                                                                      : absl::OkStatus();
  }

  /// Removes everything before `kept`, or the whole timeline if `kept` is null.
  absl::Status RemoveBefore(Catalog* listed, const BaseBackup* kept) {
    KVORUM_CHECK(kept == nullptr || listed->Has(kept->folder), "every base backup would be removed");
    const uint64_t index = kept == nullptr ? listed->LastIndex() : kept->at.index;
    while (!listed->bases.empty() && (kept == nullptr || listed->bases.front().folder != kept->folder)) {
      KVORUM_RETURN_IF_ERROR(Remove(listed->bases.front()));
      listed->bases.erase(listed->bases.begin());
    }
    for (const LogPiece& piece : listed->log) {
      if (piece.last.index > index) continue;
      KVORUM_RETURN_IF_ERROR(target_.Remove(piece.name));
      bytes_ -= std::min(bytes_, piece.bytes);
    }
    std::erase_if(listed->log, [index](const LogPiece& piece) { return piece.last.index <= index; });
    KVORUM_LOG(logger_, kInfo, "removed the oldest part of the archive",
               {"timeline", listed->timeline.Name()}, {"up-to-index", index});
    return absl::OkStatus();
  }

  /// Prunes an earlier timeline, which may hold the last copy of data that was wiped by mistake. The timeline
  /// is therefore removed entirely only once `own` has existed for long enough.
  absl::Status PruneEarlier(Catalog* listed, Timeline* own) {
    const std::vector<BaseBackup> bases = own->catalog.bases;
    absl::StatusOr<Timeline> timeline = ReadTimeline(target_, *listed);
    if (IsLocked(timeline.status()))
      timeline = Timeline{.catalog = *listed, .head = {}};  // written with another key, or none
    KVORUM_RETURN_IF_ERROR(timeline.status());
    // If the head is unreadable, an idle cluster may still be using this timeline.
    const bool is_unknown = listed->has_head && !timeline->head.has_to();
    const int64_t written_ms = is_unknown ? timeline->LastWritten() : timeline->head.complete_unix_ms();
    int64_t silent_ms = is_unknown ? kMaxIdleTime.count() : InactivityTimeoutMs(timeline->head);
    if (timeline->head.is_closed()) silent_ms = retention_.silent_ms;
    if (written_ms > retention_.now_ms - silent_ms) return absl::OkStatus();
    KVORUM_RETURN_IF_ERROR(Shorten(&*timeline, listed));
    const bool is_too_old = IsTooOld(bases.front().at.unix_ms) && IsTooOld(written_ms);
    if (!is_too_old && !(IsTooLarge() && bases.size() > 1)) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(const bool is_replaced, VerifyBase(own, bases.back()));
    if (!is_replaced) return absl::OkStatus();
    // Remove the head first, so that readers treat the remaining objects as pruned, not as corrupt.
    KVORUM_RETURN_IF_ERROR(target_.Remove(NameOfHead(*listed)));
    return RemoveBefore(listed, nullptr);
  }

  Target& target_;
  const Retention retention_;
  Logger& logger_;
  uint64_t bytes_ = 0;
};

/// An object, and the piece or base backup that it belongs to.
struct Object {
  std::string name;
  std::string owner;
  const LogPiece* piece = nullptr;
  const BaseBackup* info_of = nullptr;
};

/// Returns the objects that are needed to restore the entries from `first` up to `end`, sorted by name.
std::vector<Object> ObjectsBetween(const Catalog& catalog, uint64_t first, uint64_t end) {
  std::vector<Object> objects;
  for (const BaseBackup& base : catalog.bases) {
    if (base.at.index < first || base.at.index >= end) continue;
    objects.push_back({.name = base.folder + "info", .owner = base.folder, .info_of = &base});
    for (uint32_t part = 0; part < base.parts; ++part)
      objects.push_back({.name = PartName(base.folder, part), .owner = base.folder});
  }
  for (const LogPiece& piece : catalog.log) {
    if (piece.last.index > first && piece.first <= end)
      objects.push_back({.name = piece.name, .owner = piece.name, .piece = &piece});
  }
  std::ranges::sort(objects, {}, &Object::name);
  return objects;
}

/// Reads and verifies one object. `*end` is the end of the previous piece, and is advanced past this piece.
absl::StatusOr<uint64_t> Check(Target& target, ClusterId cluster, const Object& object, Link* end) {
  if (object.info_of != nullptr) {
    KVORUM_RETURN_IF_ERROR(ReadBaseInfo(target, cluster, *object.info_of).status());
    return 0;
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string content, target.Read(object.name));
  if (object.piece == nullptr) {
    KVORUM_RETURN_IF_ERROR(Unpack(content).status());
    return content.size();
  }
  const LogPiece& piece = *object.piece;
  KVORUM_ASSIGN_OR_RETURN(LogPart part, DecodeLog(cluster, piece, content));
  Link before = std::exchange(*end, part.LinkAt(piece.last.index));
  if (piece.first <= before.index + 1 && before.index < piece.last.index)
    KVORUM_RETURN_IF_ERROR(Stitch(&before, &part));
  return content.size();
}

}  // namespace

absl::Status WritePiece(Target& target, Timeline* timeline, const EncodedLog& log, Codec codec) {
  Catalog* const catalog = &timeline->catalog;
  LogPiece piece{.first = log.chunks.front()->first, .last = log.marks.back(), .name = {}};
  piece.name = NameOfLog(catalog->folder(), piece.first, piece.last);
  const std::string object = EncodeLog(catalog->cluster, log, codec);
  piece.bytes = object.size();
  const absl::Status written = target.Write(piece.name, object);
  if (!IsPlanted(PlantedBug::kArchiveSkips)) KVORUM_RETURN_IF_ERROR(written);
  // The new piece may replace a corrupt piece of the same name.
  auto& damaged = *timeline->head.mutable_damaged();
  damaged.erase(std::remove(damaged.begin(), damaged.end(), piece.name), damaged.end());
  const auto place = std::ranges::lower_bound(catalog->log, piece.name, {}, &LogPiece::name);
  if (place == catalog->log.end() || place->name != piece.name) catalog->log.insert(place, std::move(piece));
  return absl::OkStatus();
}

absl::Status MergePieces(Target& target, Timeline* timeline, uint64_t after, uint64_t to, Codec codec) {
  std::vector<LogPiece> pieces = timeline->catalog.After(after);
  std::erase_if(pieces, [to](const LogPiece& piece) { return piece.last.index > to; });
  for (std::span<const LogPiece> rest = pieces; rest.size() > 1;) {
    size_t count = 1;
    if (!IsLarge(rest[0]) && !IsLarge(rest[1])) {
      KVORUM_ASSIGN_OR_RETURN(count, MergePrefix(target, timeline, rest, codec));
    }
    rest = rest.subspan(count);
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> Prune(Target& target, Timeline* own, const Retention& retention, Logger& logger) {
  return Pruner(&target, retention, &logger).Run(own);
}

absl::StatusOr<uint64_t> Scrub::Step(Target& target, Timeline* timeline, Logger& logger) {
  const Catalog& catalog = timeline->catalog;
  if (catalog.bases.empty() || IsPlanted(PlantedBug::kDamageUnmended)) return 0;
  const uint64_t oldest = catalog.RestorableRanges().back().from.index;
  const uint64_t newest = catalog.bases.back().at.index;
  is_newest_ = !is_newest_ || oldest == newest;
  const std::vector<Object> objects =
      is_newest_ ? ObjectsBetween(catalog, newest, UINT64_MAX) : ObjectsBetween(catalog, oldest, newest);
  std::string& last = is_newest_ ? last_of_newest_ : last_of_older_;
  const auto next = std::ranges::upper_bound(objects, last, {}, &Object::name);
  const Object& object = next == objects.end() ? objects.front() : *next;
  absl::StatusOr<uint64_t> bytes = Check(target, catalog.cluster, object, &ends_[is_newest_ ? 1 : 0]);
  if (ConditionOf(bytes.status()) == Condition::kUnreadable) {
    is_newest_ = !is_newest_;  // retry the same object next time
    return bytes;
  }
  last = object.name;
  if (bytes.ok()) return bytes;
  Discard(timeline, object.owner, bytes.status(), logger);
  return 0;
}

}  // namespace kvorum::archive
