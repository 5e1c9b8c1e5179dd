#pragma once

#include <atomic>
#include <chrono>

namespace kvorum::wal {

/// A moving average of how long writes of the log take. One thread at a time may add; any may read.
class WriteTimes {
 public:
  void Add(std::chrono::nanoseconds time) {
    const std::chrono::nanoseconds mean = mean_.load(std::memory_order_relaxed);
    mean_.store(mean + (time - mean) / kWindowWrites, std::memory_order_relaxed);
  }
  /// See LogStorage::IsQuick.
  bool IsQuick() const { return mean_.load(std::memory_order_relaxed) < kQuick; }

 private:
  /// What it takes to wake a thread and be woken by it, on a busy machine.
  static constexpr std::chrono::microseconds kQuick{500};
  static constexpr int kWindowWrites = 8;

  std::atomic<std::chrono::nanoseconds> mean_{std::chrono::nanoseconds(0)};
};

}  // namespace kvorum::wal
