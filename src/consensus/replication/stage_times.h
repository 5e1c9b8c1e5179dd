#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"

namespace kvorum::replication {

/// When recent entries reached each stage on this member, for traces and metrics. Thread-safe.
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

  /// A time is null if the entry has not reached that stage, or is too old.
  struct Times {
    std::optional<MonotonicTime> appended;
    std::optional<MonotonicTime> durable;
    std::optional<MonotonicTime> committed;
  };
  Times Of(uint64_t index) const {
    const absl::MutexLock lock(&mutex_);
    return {.appended = When(Stage::kAppended, index),
            .durable = When(Stage::kDurable, index),
            .committed = When(Stage::kCommitted, index)};
  }

 private:
  struct Batch {
    uint64_t first = 0;
    uint64_t last = 0;
    MonotonicTime time;
  };

  /// Searches from the newest batch, because an entry is looked up right after it is applied.
  std::optional<MonotonicTime> When(Stage stage, uint64_t index) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const std::deque<Batch>& batches = batches_[static_cast<size_t>(stage)];
    const auto found = std::find_if(batches.rbegin(), batches.rend(),
                                    [index](const Batch& batch) { return batch.first <= index; });
    return found != batches.rend() && index <= found->last ? std::optional(found->time) : std::nullopt;
  }

  mutable absl::Mutex mutex_;
  std::array<std::deque<Batch>, 3> batches_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::replication
