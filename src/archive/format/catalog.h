#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/target/target.h"
#include "base/ids.h"

namespace kvorum::archive {

/// A position of the log, and where the store stood then.
struct Position {
  uint64_t index = 0;
  int64_t revision = 0;
  int64_t unix_ms = 0;  ///< 0: not known
};

/// Some entries of the log in one object.
struct LogPiece {
  uint64_t first = 0;
  Position last;
  std::string name;
  uint64_t bytes = 0;
};

/// The whole state at one position.
struct BaseCopy {
  Position at;         ///< with the time at which it was written
  std::string folder;  ///< of its objects: "info", and the parts
  uint64_t bytes = 0;  ///< of all of them
  uint32_t parts = 0;
};

/// One history of a cluster. Each that begins gets the next number.
struct TimelineId {
  uint32_t number = 1;
  uint32_t tag = 0;  ///< tells two apart that began at the same time; the first has none

  /// "1", or "2-0123abcd".
  std::string Name() const;
  auto operator<=>(const TimelineId&) const = default;
};

/// "cluster-0123456789abcdef/", and below it the folder of any timeline but the first.
std::string FolderOf(ClusterId cluster, TimelineId timeline = {});
std::string NameOfLog(const std::string& folder, uint64_t first, const Position& last);
std::string FolderOfBase(const std::string& folder, const Position& at);
std::string PartName(const std::string& base_folder, uint32_t part);
/// Whether objects lie below this name, which has no slash at its end.
bool IsFolder(const std::string& name);
/// Whether a writer has made the object, and not a stranger.
bool IsOurs(const std::string& name);
/// Of a file that is still being written.
inline constexpr std::string_view kUnfinishedSuffix = ".part";

/// What an archive has of one timeline, by the objects' names alone.
struct Catalog {
  ClusterId cluster;
  TimelineId timeline;
  std::vector<BaseCopy> bases{};         ///< that are complete, oldest first
  std::vector<LogPiece> log{};           ///< by `first`; they may overlap, for several members may write them
  std::vector<BaseCopy> unfinished{};    ///< being written, or given up
  std::vector<std::string> leftovers{};  ///< files with kUnfinishedSuffix
  bool has_head = false;

  /// Every point from one to the other can be reached.
  struct Stretch {
    Position from;
    Position to;
  };

  std::string folder() const { return FolderOf(cluster, timeline); }
  bool empty() const { return bases.empty() && log.empty(); }
  uint64_t bytes() const;
  /// Pieces that follow the entry `index`, each reaching on from the one before, up to the first gap.
  std::vector<LogPiece> After(uint64_t index) const;
  /// Oldest first; there are gaps between them.
  std::vector<Stretch> Stretches() const;
  /// The last entry that can be reached: 0 where there is no base.
  Position End() const;
  /// The last entry that any object has.
  uint64_t LastIndex() const;
  /// Of a piece, or the folder of a base copy.
  bool Has(std::string_view name) const;
  void Erase(std::string_view name);
};

/// All timelines in the archive, or of one cluster: by cluster, and then oldest first.
absl::StatusOr<std::vector<Catalog>> ReadCatalogs(Target& target, std::optional<ClusterId> cluster = {});
/// Any one that has something in the archive.
absl::StatusOr<std::optional<ClusterId>> FindCluster(Target& target);
absl::StatusOr<Catalog> ReadCatalog(Target& target, ClusterId cluster, TimelineId timeline);

/// Leaves out those whose first copy is not complete yet, and what pruning has left of earlier ones. One that
/// has lost everything but its head stays, so that nobody takes the one before it for the newest.
std::vector<Catalog> Existing(std::vector<Catalog> timelines);
/// Whether the base copy at `index` has gone because it was old, and with it the log up to the next.
absl::StatusOr<bool> WasPruned(Target& target, const Catalog& listed, uint64_t index);

}  // namespace kvorum::archive
