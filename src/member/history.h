#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "apply/revision_times.h"
#include "base/clock.h"
#include "raft/types.h"

namespace kvorum::member {

/// When a revision was made, to the second, and by whom, where that is known.
struct Moment {
  WallTime time{};
  std::string user;
};

/// What a member knows of its archive.
struct ArchiveStatus {
  /// Every point from one to the other can be restored.
  struct Range {
    int64_t from_revision = 0;
    int64_t to_revision = 0;
    int64_t from_unix_seconds = 0;
    int64_t to_unix_seconds = 0;
  };
  std::optional<Range> restorable;
  std::string error;                ///< why it cannot be relied on; empty if and only if there is a range
  std::chrono::nanoseconds lag{0};  ///< for how long there has been something that it lacks
};

/// What is kept of the log beside the state that it makes: who made revisions, when those were made that are
/// compacted, and for an archive the entries themselves.
class History {
 public:
  virtual ~History() = default;

  /// Before anything else. Borrows `times` for the life of the member.
  virtual void Connect(const apply::RevisionTimes* times) = 0;

  // Of the applier, in the order of the log. Must return at once.

  /// `entries` were applied, some of them perhaps in an earlier run; the store is at `revision` now.
  virtual void OnApplied(std::span<const raft::Entry> entries, int64_t revision) = 0;
  /// A snapshot has taken the member to this entry and revision.
  virtual void OnInstalled(raft::EntryId entry, int64_t revision) = 0;
  /// Revisions from this one on are of this second (0: not known) and user (empty: not known).
  virtual void OnRevision(raft::Index index, int64_t revision, int64_t unix_seconds,
                          std::string_view user) = 0;

  // Thread-safe.

  /// Null if there is no archive.
  virtual std::optional<ArchiveStatus> archive() const = 0;
  /// Null where this member knows nothing of it. The time is 0 where only the user is known.
  virtual std::optional<Moment> MomentOf(int64_t revision) const = 0;
  /// See apply::RevisionAt. A member that `is_alone` has ordered everything itself, so what an earlier
  /// release has noted by its own clock holds, too.
  virtual absl::StatusOr<int64_t> RevisionAt(int64_t unix_seconds, bool is_alone) const = 0;
};

}  // namespace kvorum::member
