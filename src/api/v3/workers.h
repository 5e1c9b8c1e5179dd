#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <vector>

#include "base/cpu_limit.h"
#include "base/thread_executor.h"
#include "fmt/format.h"

namespace kvorum::api_v3 {

/// The threads for work that would block an I/O loop. Thread-safe.
class Workers {
 public:
  explicit Workers(const StartWorker& start)
      : snapshot_(start("read-snapshot")), password_(start("password")) {
    const size_t threads = std::min<size_t>(CpuLimit(), 8);
    for (size_t i = 0; i < threads; ++i) bulk_.push_back(start(fmt::format("bulk-read-{}", i)));
  }

  /// Picks a thread for a long read, round-robin.
  Executor& NextBulk() { return *bulk_[next_bulk_.fetch_add(1, std::memory_order_relaxed) % bulk_.size()]; }
  /// Reads the whole database, which may take minutes and must not delay ranges.
  Executor& snapshot() { return *snapshot_; }
  Executor& password() { return *password_; }

  void Stop() {
    for (const auto& worker : bulk_) worker->Stop();
    snapshot_->Stop();
    password_->Stop();
  }

 private:
  std::atomic<size_t> next_bulk_{0};
  std::vector<std::unique_ptr<Worker>> bulk_;
  const std::unique_ptr<Worker> snapshot_;
  const std::unique_ptr<Worker> password_;
};

}  // namespace kvorum::api_v3
