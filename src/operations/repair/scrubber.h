#pragma once

#include <chrono>
#include <functional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/metrics.h"
#include "operations/maintenance/scheduler.h"

namespace kvorum::repair {

/// Repeatedly reads all of a member's data, so that corruption is found while the others still have intact
/// copies. Reads at most 8 MiB a second, and pauses ten times as long as a round took.
class Scrubber {
 public:
  /// Reads about `bytes` of one kind of data, reports any corruption, and returns whether more remains. After
  /// an error, the round continues with the next step.
  using Step = std::function<absl::StatusOr<bool>(size_t bytes)>;
  /// All borrowed.
  struct Ports {
    maintenance::Scheduler* scheduler = nullptr;
    Executor* executor = nullptr;  ///< may wait for the disk
    std::vector<Step> steps;
    Executor* scheduler_executor = nullptr;
    std::function<void()> after_round;  ///< runs on `scheduler_executor`
    metrics::Registry* metrics = nullptr;
  };
  /// A `min_pause` of 0 disables the scrub. REQUIRES: the scheduler has not started
  Scrubber(std::chrono::nanoseconds min_pause, Ports ports);

  /// On the scheduler's executor.
  void Start();

 private:
  void Continue(size_t step, maintenance::Scheduler::Done done);

  const std::chrono::nanoseconds min_pause_;
  const Ports ports_;
  metrics::Counter& rounds_;
  const std::function<void()> make_due_;

  // The current round; owned by the executor.
  MonotonicTime began_;
  bool is_intact_ = true;
};

}  // namespace kvorum::repair
