#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "operations/archive/format/timeline.h"

namespace kvorum::archive {

/// The point to restore. The first field that is set applies; if none is set, the goal is the archive's end.
struct Goal {
  std::optional<uint64_t> index{};
  std::optional<int64_t> revision{};
  std::optional<int64_t> unix_seconds{};  ///< the end of that second
};

/// The calling program's flag names, for the advice in error messages.
struct FlagNames {
  std::string_view cluster = "--cluster";
  std::string_view timeline = "--timeline";
  std::string_view revision = "--to-revision";
  std::string_view index = "--to-index";
};

/// Where a goal lies in an archive.
struct Point {
  Timeline timeline;
  Goal goal;                      ///< by index or revision
  uint64_t last = 0;              ///< later entries are not needed, or belong to a different history
  std::vector<BaseBackup> bases;  ///< base backups that lead to the goal, newest first; not empty
  std::string warning{};          ///< why this point may not be the one that the user meant
  bool needs_choice = false;      ///< a restore must not go on despite the warning
  bool has_old_times = false;     ///< the point was found by times that an earlier release recorded
};

/// Returns the timelines of one cluster, oldest first. `cluster` is the hexadecimal ID, or "" if the archive
/// has only one cluster. Errors: NotFound; InvalidArgument, which lists the available IDs.
absl::StatusOr<std::vector<Catalog>> FindCluster(Target& target, const std::string& cluster,
                                                 const FlagNames& flags = {});

/// Returns the index of the timeline with this name or number. Errors: InvalidArgument, which lists the
/// names.
absl::StatusOr<size_t> FindTimeline(const std::vector<Catalog>& timelines, const std::string& name,
                                    const FlagNames& flags = {});

/// Searches the named timeline, or else the newest. The search continues in the parent timelines for a
/// revision before the fork and, if no name is given, for a time before the fork. Errors: OutOfRange if the
/// goal cannot be reached, with a point that can; Aborted if the archive will soon show whether it is
/// complete up to that time; InvalidArgument if the timeline is ambiguous.
absl::StatusOr<Point> FindPoint(Target& target, std::vector<Catalog> timelines, const std::string& name,
                                const Goal& goal, int64_t now_seconds, const FlagNames& flags = {});

/// "2026-05-01T10:30:00Z".
std::string UtcText(int64_t unix_seconds);

}  // namespace kvorum::archive
