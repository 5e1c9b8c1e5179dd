#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "consensus/raft/types.h"
#include "store/apply/revision_times.h"

namespace kvorum::member {

/// The time, to the second, and the user that created a revision, if known.
struct Moment {
  WallTime time{};
  std::string user;
};

struct ArchiveStatus {
  /// Every point in the range can be restored.
  struct Range {
    int64_t from_revision = 0;
    int64_t to_revision = 0;
    int64_t from_unix_seconds = 0;
    int64_t to_unix_seconds = 0;
  };
  std::optional<Range> restorable;
  std::string error;                ///< why the archive is unusable; empty exactly if `restorable` is set
  std::chrono::nanoseconds lag{0};  ///< how long the archive has been missing entries
  bool awaits_base_backup = false;  ///< the archive is new, so `error` is no failure
};

/// Records what the state does not keep: the users that created revisions, the times of compacted revisions,
/// and with an archive the entries themselves.
class History {
 public:
  virtual ~History() = default;

  /// Called first. Borrows `times` for the life of the member.
  virtual void Connect(const apply::RevisionTimes* times) = 0;

  // Called on the apply thread, in log order. Must not block.

  /// `entries` were applied, some of them perhaps in an earlier run; the store is at `revision` now.
  virtual void OnApplied(std::span<const raft::Entry> entries, int64_t revision) = 0;
  /// A snapshot has taken the member to this entry and revision.
  virtual void OnInstalled(raft::EntryId entry, int64_t revision) = 0;
  /// The time (0: unknown) and the user (empty: unknown) of the revisions from `revision` on.
  virtual void OnRevision(raft::Index index, int64_t revision, int64_t unix_seconds,
                          std::string_view user) = 0;

  // Thread-safe.

  /// Null if there is no archive.
  virtual std::optional<ArchiveStatus> archive() const = 0;
  /// Null if the revision is unknown. The time is 0 if only the user is known.
  virtual std::optional<Moment> MomentOf(int64_t revision) const = 0;
  /// See apply::RevisionAt. A member that `is_alone` has ordered all entries itself, so the local times that
  /// an earlier release recorded are valid too.
  virtual absl::StatusOr<int64_t> RevisionAt(int64_t unix_seconds, bool is_alone) const = 0;
};

}  // namespace kvorum::member
