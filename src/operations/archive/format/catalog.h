#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/ids.h"
#include "operations/archive/target/target.h"

namespace kvorum::archive {

/// A Raft log index, with the store's revision and the time at that index.
struct Position {
  uint64_t index = 0;
  int64_t revision = 0;
  int64_t unix_ms = 0;  ///< 0: not known
};

/// An object that holds consecutive Raft log entries.
struct LogPiece {
  uint64_t first = 0;
  Position last;
  std::string name;
  uint64_t bytes = 0;
};

/// A base backup: the whole state at one position.
struct BaseBackup {
  Position at;         ///< has the time at which the backup was written
  std::string folder;  ///< holds the backup's objects: "info" and the parts
  uint64_t bytes = 0;  ///< total size of those objects
  uint32_t parts = 0;
};

/// Identifies one history of a cluster. Each new timeline gets the next number.
struct TimelineId {
  uint32_t number = 1;
  uint32_t tag = 0;  ///< distinguishes timelines that started concurrently; the first has no tag

  /// "1", or "2-0123abcd".
  std::string Name() const;
  auto operator<=>(const TimelineId&) const = default;
};

/// Returns "cluster-0123456789abcdef/" for the first timeline, and a subfolder of that for later ones.
std::string FolderOf(ClusterId cluster, TimelineId timeline = {});
std::string NameOfLog(const std::string& folder, uint64_t first, const Position& last);
std::string FolderOfBase(const std::string& folder, const Position& at);
std::string PartName(const std::string& base_folder, uint32_t part);
/// Whether `name`, which has no trailing slash, is a folder in the archive's layout.
bool IsFolder(const std::string& name);
/// Whether `name` is one that Kvorum writes, as opposed to an unrelated file.
bool IsArchiveObject(const std::string& name);
/// The suffix of a file that is still being written.
inline constexpr std::string_view kUnfinishedSuffix = ".part";

/// The content of one timeline, derived from object names alone.
struct Catalog {
  ClusterId cluster;
  TimelineId timeline;
  std::vector<BaseBackup> bases{};       ///< complete backups, oldest first
  std::vector<LogPiece> log{};           ///< sorted by `first`; pieces from different writers may overlap
  std::vector<BaseBackup> unfinished{};  ///< backups in progress or abandoned
  std::vector<std::string> leftovers{};  ///< files with kUnfinishedSuffix
  bool has_head = false;

  /// A range in which every point can be restored.
  struct RestorableRange {
    Position from;
    Position to;
  };

  std::string folder() const { return FolderOf(cluster, timeline); }
  bool empty() const { return bases.empty() && log.empty(); }
  uint64_t bytes() const;
  /// Returns a contiguous chain of pieces that follows the entry `index`, up to the first gap.
  std::vector<LogPiece> After(uint64_t index) const;
  /// Returns the restorable ranges, oldest first. Gaps separate them.
  std::vector<RestorableRange> RestorableRanges() const;
  /// The last entry that can be restored; 0 if there is no base backup.
  Position End() const;
  /// The last entry that any object has.
  uint64_t LastIndex() const;
  /// `name` is that of a piece, or the folder of a base backup.
  bool Has(std::string_view name) const;
  void Erase(std::string_view name);
};

/// Lists the timelines of all clusters or of one, sorted by cluster and then oldest first.
absl::StatusOr<std::vector<Catalog>> ReadCatalogs(Target& target, std::optional<ClusterId> cluster = {});
/// Returns the cluster that has written to the archive last, if any.
absl::StatusOr<std::optional<ClusterId>> FindCluster(Target& target);
absl::StatusOr<Catalog> ReadCatalog(Target& target, ClusterId cluster, TimelineId timeline);

/// Filters out timelines whose first base backup is incomplete, and the remains of pruned timelines. A
/// timeline that has lost everything but its head is kept, so that its predecessor is not mistaken for the
/// newest.
std::vector<Catalog> Existing(std::vector<Catalog> timelines);
/// Whether the base backup at `index`, and the log up to the next backup, were removed by pruning.
absl::StatusOr<bool> WasPruned(Target& target, const Catalog& listed, uint64_t index);

}  // namespace kvorum::archive
