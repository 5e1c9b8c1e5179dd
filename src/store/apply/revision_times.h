#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "consensus/raft/storage.h"
#include "store/apply/find_time.h"
#include "store/apply/log_clock.h"
#include "store/backend/backend.h"

namespace kvorum::apply {

/// The prefix of all keys of RevisionTimes in Bucket::kCluster.
inline constexpr std::string_view kTimesPrefix = "kvorum-time";
/// The key of the LogClock. Must be deleted when importing a database that etcd may have written.
inline constexpr std::string_view kLogClockKey = "kvorum-time-clock";

/// The times of the revisions since the last compaction. The times are derived from the Raft log and stored
/// in the database, so they are equal on all members and included in snapshots.
///
/// etcd and the first releases keep these records, but add none. The last stamp therefore covers all later
/// revisions only if the clock has seen every applied entry, or if the database was sealed at that point.
class RevisionTimes {
 public:
  explicit RevisionTimes(backend::Backend* backend) : backend_(*backend) {}

  struct Stored {
    std::vector<Stamp> stamps;
    LogClock clock;
  };
  /// Reads the stamps that are valid at `position` and `revision`. `log` is the database's Raft log, or null.
  static absl::StatusOr<Stored> Read(backend::ReadView& view, backend::AppliedPosition position,
                                     int64_t revision, const raft::Storage* log);

  // Apply thread only.

  /// Reads the backend, and repairs invalid records.
  absl::Status Load(int64_t revision, const raft::Storage* log);
  /// Call for each entry, with the store's revision before and after the entry. Returns whether the entry
  /// created the first revision of a stamp.
  bool Note(const raft::Entry& entry, int64_t before, int64_t after);
  /// Marks the time from `revision` to the next stamp as unknown, because a restore dropped later revisions.
  void Interrupt(int64_t revision);
  void ForgetBefore(int64_t revision);
  /// Records that the last stamp covers `revision`. Call before making a copy that etcd may run on.
  void Seal(int64_t revision);
  const LogClock& clock() const { return clock_; }

  // Thread-safe.

  /// 0 if the time is unknown; null before the first stamp.
  std::optional<int64_t> TimeOf(int64_t revision) const;
  /// See apply::RevisionAt.
  absl::StatusOr<int64_t> RevisionAt(int64_t unix_seconds, int64_t now) const;
  std::vector<Stamp> stamps() const;

 private:
  void Add(const Stamp& stamp);

  backend::Backend& backend_;
  LogClock clock_;
  Stamp last_;
  bool has_records_ = false;

  mutable absl::Mutex mutex_;
  std::vector<Stamp> stamps_ ABSL_GUARDED_BY(mutex_);  ///< sorted by revision; the last of equals wins
};

}  // namespace kvorum::apply
