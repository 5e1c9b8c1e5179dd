#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "archive/format/catalog.h"
#include "archive/format/condition.h"
#include "archive/format/log_object.h"
#include "archive/target/target.h"
#include "proto/archive.pb.h"

namespace kvorum::archive {

/// One history of a cluster in an archive.
struct Timeline {
  Catalog catalog;              ///< without what the head says is foreign
  kvorumpb::TimelineHead head;  ///< empty if there is none: the first releases wrote none
  std::string stored_head{};    ///< the head as it was last read or written, encoded

  /// This piece, or the base copy in this folder, is of no use.
  void Discard(const std::string& name);
  /// Takes what is damaged out of the catalog.
  void EraseDamaged();
  /// For a writer. Where the clock is far beyond `last_written`, it may be wrong: nothing counts as old for a
  /// day.
  void NoteTime(int64_t now_ms, int64_t last_written);
  /// Where the points begin that can be restored without a gap up to the entry `index`.
  std::optional<Position> RestorableFrom(uint64_t index) const;
  /// When it was last written, as far as it tells.
  int64_t LastWritten() const;
  /// The last entry that it has, or should have.
  uint64_t LastIndex() const;
};

std::string NameOfHead(const Catalog& catalog);
/// An empty one where it is lost.
absl::StatusOr<kvorumpb::TimelineHead> ReadHead(Target& target, const Catalog& catalog);
absl::Status WriteHead(Target& target, const Timeline& timeline);
absl::StatusOr<Timeline> ReadTimeline(Target& target, Catalog catalog);

absl::StatusOr<LogPart> ReadPiece(Target& target, ClusterId cluster, const LogPiece& piece);

/// Reads the last objects, and discards those that are damaged. Nothing if none is left. Errors: NotFound if
/// one has gone since it was listed.
absl::StatusOr<std::optional<Tip>> ReadEnd(Target& target, Timeline* timeline);

}  // namespace kvorum::archive
