#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"

namespace kvorum::replication {

/// When recent entries reached each stage on this member, for traces. Thread-safe.
class StageTimes {
 public:
  enum class Stage : uint8_t { kAppended, kDurable, kCommitted };

  /// Replaces any times that were recorded for entries from `first` on.
  void Note(Stage stage, uint64_t first, uint64_t last, MonotonicTime now) {
    constexpr size_t kMaxBatches = 4096;
    const absl::MutexLock lock(&mutex_);
    std::deque<Batch>& batches = batches_[static_cast<size_t>(stage)];
    while (!batches.empty() && batches.back().last >= first) batches.pop_back();
    if (batches.size() == kMaxBatches) batches.pop_front();
    batches.push_back({.first = first, .last = last, .time = now});
  }

  /// Null if the entry has not reached `stage`, or is too old.
  std::optional<MonotonicTime> When(Stage stage, uint64_t index) const {
    const absl::MutexLock lock(&mutex_);
    const std::deque<Batch>& batches = batches_[static_cast<size_t>(stage)];
    const auto found = std::ranges::lower_bound(batches, index, {}, &Batch::last);
    return found != batches.end() && found->first <= index ? std::optional(found->time) : std::nullopt;
  }

 private:
  struct Batch {
    uint64_t first = 0;
    uint64_t last = 0;
    MonotonicTime time;
  };

  mutable absl::Mutex mutex_;
  std::array<std::deque<Batch>, 3> batches_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::replication
