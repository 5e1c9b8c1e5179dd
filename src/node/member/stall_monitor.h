#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/periodic.h"
#include "consensus/replication/options.h"
#include "node/health/cluster_health.h"

namespace kvorum::member {

/// Measures how long the WAL, the database, the apply thread and the Raft thread have spent on their current
/// work. Checks four times per election timeout, on a thread that never waits for a disk. Counts checks
/// instead of reading the clock, so that pausing the process does not look like a stall. Thread-safe.
class StallMonitor {
 public:
  /// Identifies the work in progress. Null if idle.
  using Work = std::optional<uint64_t>;
  /// All borrowed.
  struct Ports {
    Executor* executor = nullptr;
    std::function<Work()> log;
    std::function<Work()> database;
    Executor* apply = nullptr;
    /// Changes while the apply thread makes progress; null during work without a time limit.
    std::function<Work()> apply_progress;
    Executor* raft = nullptr;
    /// Called while the apply or the Raft thread is late, to fail overdue requests from this thread.
    std::function<void()> on_late_thread;
    Logger* logger = nullptr;
    metrics::Registry* metrics = nullptr;
  };
  StallMonitor(const replication::Options& options, Ports ports);

  void Start();
  void Stop() { stopped_.store(true); }
  health::Stall Current() const;

 private:
  using Part = health::Stall::Part;
  struct Watched {
    Part part = Part::kNone;
    Work work;
    std::chrono::nanoseconds time{0};
  };

  void Check();
  std::chrono::nanoseconds UpdateRecentMax(std::chrono::nanoseconds stall);
  /// Returns null if `thread` has run the last ping, and `progress` otherwise.
  static Work Ping(Executor& thread, std::atomic<bool>& is_waiting, Work progress);
  health::Stall::Degree DegreeOf(const Watched& watched) const;
  void Publish(const health::Stall& stall);

  const replication::Options options_;
  const Ports ports_;
  metrics::Gauge& stalled_;
  std::atomic<bool> stopped_{false};
  std::atomic<bool> apply_pinged_{false};
  std::atomic<bool> raft_pinged_{false};

  // Owned by the executor.
  Periodic timer_;
  std::array<Watched, 4> watched_{{{Part::kLog}, {Part::kDatabase}, {Part::kApply}, {Part::kRaft}}};
  std::array<std::chrono::nanoseconds, 2> longest_{};  // in this period, and the one before
  uint64_t checks_ = 0;
  uint64_t fast_checks_ = 0;  // since the last stall, the checks that found newly applied entries
  Work last_progress_;

  mutable absl::Mutex mutex_;
  health::Stall current_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
