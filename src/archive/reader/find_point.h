#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/format/timeline.h"

namespace kvorum::archive {

/// The point that is wanted: the first of these that is set counts; none: the end.
struct Goal {
  std::optional<uint64_t> index{};
  std::optional<int64_t> revision{};
  std::optional<int64_t> unix_seconds{};  ///< the end of that second
};

/// What the program that asks calls its choices, for advice.
struct FlagNames {
  std::string_view cluster = "--cluster";
  std::string_view timeline = "--timeline";
  std::string_view revision = "--to-revision";
  std::string_view index = "--to-index";
};

/// Where a goal lies in an archive.
struct Point {
  Timeline timeline;
  Goal goal;          ///< by index or revision
  uint64_t last = 0;  ///< entries behind this one are not needed, or of another history than the one wanted
  std::vector<BaseCopy> bases;  ///< from which it can be reached, newest first; not empty
  std::string warning{};        ///< why it may not be what was meant
  bool has_old_times = false;   ///< it was found by times that an earlier release has noted
};

/// The timelines of one cluster, oldest first. `cluster`: its id in hexadecimal, or "" where there is only
/// one. Errors: NotFound, InvalidArgument with the ids that there are.
absl::StatusOr<std::vector<Catalog>> FindCluster(Target& target, const std::string& cluster,
                                                 const FlagNames& flags = {});

/// The place of the one with this name, or with this number. Errors: InvalidArgument, with the names.
absl::StatusOr<size_t> FindTimeline(const std::vector<Catalog>& timelines, const std::string& name,
                                    const FlagNames& flags = {});

/// Looks in the newest of `timelines`, or in the one that is named. A revision before its fork, or without a
/// name a time before it, is looked for in those before it. Errors: OutOfRange where the goal cannot be
/// reached, with what can; Aborted if the archive is about to tell whether it has everything up to that time;
/// InvalidArgument where it is not clear which timeline is meant.
absl::StatusOr<Point> FindPoint(Target& target, std::vector<Catalog> timelines, const std::string& name,
                                const Goal& goal, int64_t now_seconds, const FlagNames& flags = {});

/// "2026-05-01T10:30:00Z".
std::string UtcText(int64_t unix_seconds);

}  // namespace kvorum::archive
