#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "absl/status/statusor.h"

namespace kvorum::apply {

/// From this revision or log entry on, up to the next stamp, everything was ordered in this second.
struct Stamp {
  int64_t from = 0;
  int64_t unix_seconds = 0;  ///< 0: not known

  bool operator==(const Stamp&) const = default;
};

/// Null before the first.
std::optional<int64_t> TimeOf(std::span<const Stamp> stamps, int64_t revision);

/// Where a time lies among stamps. Both are positions of stamps that can be trusted.
struct TimeFound {
  std::optional<size_t> last;  ///< that is not later
  size_t next = 0;             ///< the first that is later; their number if there is none

  /// Whether nothing of an unknown time lies between the two.
  bool is_certain() const { return next == (last ? *last + 1 : 0); }
};

/// Stamps from the future are not trusted. Where the clock went back, it has shown some times twice: of the
/// two passes one is trusted if it lasted at least twice as long as the other, and else neither.
TimeFound FindTime(std::span<const Stamp> stamps, int64_t unix_seconds, int64_t now);

/// The last revision by the end of that second, or INT64_MAX if none is later. Errors: NotFound before the
/// first stamp, OutOfRange where the times are not known.
absl::StatusOr<int64_t> RevisionAt(std::span<const Stamp> revisions, int64_t unix_seconds, int64_t now);

}  // namespace kvorum::apply
