#pragma once

#include <chrono>
#include <functional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/metrics.h"
#include "maintenance/scheduler.h"

namespace kvorum::repair {

/// Reads everything that a member has stored, again and again, so that damage is found while the others still
/// have good copies. It reads at most 8 MiB a second, and rests ten times as long as a round took.
class Scrubber {
 public:
  /// Reads about so many bytes of one thing, and returns whether there is more. It reports
  /// damage itself. An error ends the round for this thing.
  using Step = std::function<absl::StatusOr<bool>(size_t bytes)>;
  /// All borrowed.
  struct Ports {
    maintenance::Scheduler* scheduler = nullptr;
    Executor* executor = nullptr;  ///< one that may wait for the disk
    std::vector<Step> steps;
    Executor* scheduler_executor = nullptr;
    std::function<void()> after_round;  ///< runs there
    metrics::Registry* metrics = nullptr;
  };
  /// `least_rest` of 0 means never. REQUIRES: the scheduler has not started
  Scrubber(std::chrono::nanoseconds least_rest, Ports ports);

  /// On the scheduler's executor.
  void Start();

 private:
  void Continue(size_t step, maintenance::Scheduler::Done done);

  const std::chrono::nanoseconds least_rest_;
  const Ports ports_;
  metrics::Counter& rounds_;
  const std::function<void()> make_due_;

  // Of the round; owned by the executor.
  MonotonicTime began_;
  bool is_whole_ = true;
};

}  // namespace kvorum::repair
