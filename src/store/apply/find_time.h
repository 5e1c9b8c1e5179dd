#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "absl/status/statusor.h"

namespace kvorum::apply {

/// The second in which the leader ordered the revisions or entries from `from` up to the next stamp.
struct Stamp {
  int64_t from = 0;
  int64_t unix_seconds = 0;  ///< 0: not known

  bool operator==(const Stamp&) const = default;
};

/// Null if `revision` precedes the first stamp.
std::optional<int64_t> TimeOf(std::span<const Stamp> stamps, int64_t revision);

/// The positions of the trusted stamps around a given time.
struct TimeFound {
  std::optional<size_t> last;  ///< the last stamp at or before that time
  size_t next = 0;             ///< the first later stamp, or the number of stamps

  /// Whether no untrusted stamp lies between `last` and `next`.
  bool is_certain() const { return next == (last ? *last + 1 : 0); }
};

/// Stamps from the future are not trusted. A clock that jumped back passes through some times twice. A pass
/// is then trusted only if that pass lasted at least twice as long as the other.
TimeFound FindTime(std::span<const Stamp> stamps, int64_t unix_seconds, int64_t now);

/// The last revision by the end of that second, or INT64_MAX if none is later. Errors: NotFound before the
/// first stamp, OutOfRange where the times are not known.
absl::StatusOr<int64_t> RevisionAt(std::span<const Stamp> revisions, int64_t unix_seconds, int64_t now);

}  // namespace kvorum::apply
