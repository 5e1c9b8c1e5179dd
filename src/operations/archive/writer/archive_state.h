#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "base/metrics.h"
#include "node/member/history.h"

namespace kvorum::archive {

/// The archiver's published status and metrics. Thread-safe.
class ArchiveState {
 public:
  /// Borrows both.
  ArchiveState(const Clock* clock, metrics::Registry* metrics);

  member::ArchiveStatus status() const;
  /// The last entry of this member's log that the archive has.
  uint64_t position() const { return position_.load(); }
  std::chrono::nanoseconds lag() const;

  void SetPosition(uint64_t index) { position_.store(index); }
  /// Notes that entries are waiting to be archived. The lag counts from now, unless it is already counting.
  void FallBehind();
  /// Notes that everything before `time` is archived; nullopt means that nothing is waiting.
  void CatchUp(std::optional<MonotonicTime> time) {
    behind_since_.store(time ? time->time_since_epoch().count() : 0);
  }
  /// Sets what this member's timeline can restore.
  void SetRange(std::optional<member::ArchiveStatus::Range> range);
  /// Notes that the archive has no timeline that this member's log continues.
  void ClearRange();
  /// Sets whether the size limit leaves less history than wanted. Returns the previous value.
  bool ExchangeCutShort(bool is_cut_short) { return is_cut_short_.exchange(is_cut_short); }
  void SetCannotDelete(bool cannot_delete) { cannot_delete_.store(cannot_delete); }
  /// Sets kvorumpb::TimelineHead::Undecided::revision, or 0. Returns the previous value.
  int64_t ExchangeUndecided(int64_t revision) { return undecided_revision_.exchange(revision); }
  void SetError(const absl::Status& status);
  /// Sets the result of a write check by a member that only reads. Returns whether the last check failed.
  bool ExchangeWriteCheck(const absl::Status& status);

 private:
  const Clock& clock_;
  metrics::Counter& failures_;
  std::atomic<uint64_t> position_{0};
  std::atomic<bool> is_cut_short_{false};
  std::atomic<int64_t> undecided_revision_{0};
  std::atomic<bool> cannot_delete_{false};
  std::atomic<int64_t> behind_since_{0};  ///< in ticks of the monotonic clock; 0 if not behind

  mutable absl::Mutex mutex_;
  std::optional<member::ArchiveStatus::Range> range_ ABSL_GUARDED_BY(mutex_);
  std::string error_ ABSL_GUARDED_BY(mutex_);
  std::string write_check_error_ ABSL_GUARDED_BY(mutex_);
  bool is_new_ ABSL_GUARDED_BY(mutex_) = true;  ///< this member has not found its timeline yet
};

}  // namespace kvorum::archive
