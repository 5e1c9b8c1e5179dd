#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "apply/find_time.h"
#include "apply/log_clock.h"
#include "backend/backend.h"
#include "raft/storage.h"

namespace kvorum::apply {

/// All keys of RevisionTimes in Bucket::kCluster begin so.
inline constexpr std::string_view kTimesPrefix = "kvorum-time";
/// The key of the LogClock. Whoever takes over a database that etcd may have written deletes it.
inline constexpr std::string_view kLogClockKey = "kvorum-time-clock";

/// When the revisions since the last compaction were ordered. It lies in the database and follows from the
/// log alone, so it is the same on every member, and comes along with snapshots.
///
/// etcd and the first releases keep these records, but add none. So the last stamp speaks of all later
/// revisions only if the clock has followed the log to its end, or if the database was sealed there.
class RevisionTimes {
 public:
  explicit RevisionTimes(backend::Backend* backend) : backend_(*backend) {}

  struct Stored {
    std::vector<Stamp> stamps;
    LogClock clock;
  };
  /// What holds of a database at this position and revision. `log` is the one that it was made of, or null.
  static absl::StatusOr<Stored> Read(backend::ReadView& view, backend::AppliedPosition position,
                                     int64_t revision, const raft::Storage* log);

  // Of the writer.

  /// Reads the backend, and mends what does not hold there.
  absl::Status Load(int64_t revision, const raft::Storage* log);
  /// For each entry, when it has taken the store from one revision to the other. Returns whether it has made
  /// the first revision of a stamp.
  bool Note(const raft::Entry& entry, int64_t before, int64_t after);
  /// A restore has dropped whatever came after `revision`: what the cluster had until it goes on is not
  /// known.
  void Interrupt(int64_t revision);
  void ForgetBefore(int64_t revision);
  /// Before a copy leaves that etcd may run on.
  void Seal(int64_t revision);
  const LogClock& clock() const { return clock_; }

  // Thread-safe.

  /// 0 if it is not known; null before the first stamp.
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
  std::vector<Stamp> stamps_
      ABSL_GUARDED_BY(mutex_);  ///< by revision; of several with one, the last has its time
};

}  // namespace kvorum::apply
