#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "operations/archive/format/catalog.h"
#include "operations/archive/format/condition.h"
#include "operations/archive/format/log_object.h"
#include "operations/archive/target/target.h"
#include "proto/archive.pb.h"

namespace kvorum::archive {

/// One history of a cluster in an archive.
struct Timeline {
  Catalog catalog;              ///< excludes the objects that the head lists as foreign
  kvorumpb::TimelineHead head;  ///< empty if there is none; early releases wrote no head
  std::string stored_head{};    ///< the head as it was last read or written, encoded

  /// Removes a piece, or the base backup in the folder `name`, from the catalog, and lists it as corrupt in
  /// the head.
  void Discard(const std::string& name);
  /// Removes the objects that the head lists as corrupt from the catalog.
  void EraseCorrupt();
  /// For a writer. If the clock is more than an hour past `last_written`, the clock may be wrong, so pruning
  /// by age is suspended for a day.
  void NoteTime(int64_t now_ms, int64_t last_written);
  /// Returns the start of the range that can be restored without a gap up to the entry `index`.
  std::optional<Position> RestorableFrom(uint64_t index) const;
  /// When the timeline was last written, according to its head or else its object names.
  int64_t LastWritten() const;
  /// The last entry that the timeline has, or should have according to its head.
  uint64_t LastIndex() const;
};

/// The beginning of the origin after a forced start that has raised the revision. The revision before that
/// start follows.
inline constexpr std::string_view kForcedOrigin = "a forced start at revision ";
/// That revision; 0 for another origin.
int64_t ForcedRevisionOf(std::string_view origin);
/// In the origin of a forced start, the revision after the start follows this text.
inline constexpr std::string_view kRaisedTo = ", raised to revision ";
/// That revision; 0 if the origin does not name one.
int64_t RaisedRevisionOf(std::string_view origin);

std::string NameOfHead(const Catalog& catalog);
/// Returns an empty head if the object is missing or corrupt.
absl::StatusOr<kvorumpb::TimelineHead> ReadHead(Target& target, const Catalog& catalog);
/// An object of this name ends the default retention. No release prunes the object.
std::string NameOfLimitMark(const Catalog& catalog);
/// Clears the default retention of `head` if the timeline has that object.
absl::Status ApplyLimitMark(Target& target, const Catalog& catalog, kvorumpb::TimelineHead& head);
absl::Status WriteHead(Target& target, const Timeline& timeline);
absl::StatusOr<Timeline> ReadTimeline(Target& target, Catalog catalog);

absl::StatusOr<LogPart> ReadPiece(Target& target, ClusterId cluster, const LogPiece& piece);

/// Finds the end of the timeline by reading its last objects, and discards corrupt ones. Returns nullopt if
/// no object is left. Errors: NotFound if an object has disappeared since the listing.
absl::StatusOr<std::optional<Tip>> ReadEnd(Target& target, Timeline* timeline);

}  // namespace kvorum::archive
