#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"

namespace kvorum::apply {

/// The revisions that clients are reading, which automatic compaction must keep. Holds go through the Raft
/// log so that the next leader knows them, and stay in memory for one to two periods. Thread-safe.
class HistoryHolds {
 public:
  static constexpr std::chrono::seconds kPeriod{30};
  static constexpr std::chrono::hours kMaxRollbackTime{1};

  explicit HistoryHolds(const Clock* clock) : clock_(clock) {}

  void Add(int64_t revision) {
    const absl::MutexLock lock(&mutex_);
    const int64_t period = Period();
    Slot& slot = slots_[static_cast<size_t>(period) % slots_.size()];
    slot = {.period = period,
            .revision = slot.period == period ? std::min(slot.revision, revision) : revision};
  }

  std::optional<int64_t> Oldest() const {
    const absl::MutexLock lock(&mutex_);
    std::optional<int64_t> oldest;
    for (const Slot& slot : slots_) {
      if (slot.period >= Period() - 1) oldest = std::min(oldest.value_or(slot.revision), slot.revision);
    }
    return oldest;
  }

  /// If rollbacks overlap, keeps the oldest revision.
  void NoteRollback(int64_t revision, bool is_done) {
    const absl::MutexLock lock(&mutex_);
    const MonotonicTime now = clock_->Now();
    if (now < rollback_until_ && rollback_to_ < revision) return;
    if (is_done && rollback_to_ != revision) return;
    rollback_to_ = revision;
    rollback_until_ = is_done ? now : now + kMaxRollbackTime;
  }

  /// The target revision of an unfinished rollback.
  std::optional<int64_t> Unfinished() const {
    const absl::MutexLock lock(&mutex_);
    return clock_->Now() < rollback_until_ ? std::optional(rollback_to_) : std::nullopt;
  }

 private:
  struct Slot {
    int64_t period = INT64_MIN;
    int64_t revision = 0;
  };

  int64_t Period() const { return clock_->Now().time_since_epoch() / kPeriod; }

  const Clock* const clock_;
  mutable absl::Mutex mutex_;
  std::array<Slot, 2> slots_ ABSL_GUARDED_BY(mutex_);
  int64_t rollback_to_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime rollback_until_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::min();
};

}  // namespace kvorum::apply
