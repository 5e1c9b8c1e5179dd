#pragma once

#include <semaphore.h>

#include <thread>

#include "absl/functional/any_invocable.h"

namespace kvorum::sim {

/// Lets code that blocks run in the simulator. It has a thread for its stack, but that never runs beside the
/// one that has called Resume.
class Fiber {
 public:
  explicit Fiber(absl::AnyInvocable<void()> work);
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  /// Runs the work until it calls Yield, or ends: then true is returned, and only then may this be destroyed.
  bool Resume();
  /// From inside the work.
  void Yield();

 private:
  absl::AnyInvocable<void()> work_;
  // Whose turn it is. kvorum-sim replaces absl's mutex with one that cannot wait.
  sem_t fiber_turn_{};
  sem_t caller_turn_{};
  bool has_ended_ = false;
  std::thread thread_;
};

}  // namespace kvorum::sim
