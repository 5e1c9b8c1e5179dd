#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "absl/functional/any_invocable.h"

namespace kvorum::sim {

/// Lets code that blocks run in the simulator. It has a thread for its stack, but that never runs beside the
/// one that has called Resume.
class Fiber {
 public:
  explicit Fiber(absl::AnyInvocable<void()> work) : work_(std::move(work)) {}

  /// Runs the work until it calls Yield, or ends: then true is returned, and only then may this be destroyed.
  bool Resume();
  /// From inside the work.
  void Yield();

 private:
  absl::AnyInvocable<void()> work_;
  std::mutex mutex_;  // not absl's, which kvorum-sim replaces
  std::condition_variable changed_;
  bool fiber_runs_ = true;
  bool has_ended_ = false;
  std::thread thread_;
};

}  // namespace kvorum::sim
