#pragma once

#include <semaphore.h>

#include <thread>

#include "absl/functional/any_invocable.h"

namespace kvorum::sim {

/// Runs blocking code in the simulator, on a thread that never runs concurrently with the caller of Resume.
class Fiber {
 public:
  explicit Fiber(absl::AnyInvocable<void()> work);
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  /// Runs the work until Yield or completion. Returns true on completion, which must precede destruction.
  bool Resume();
  /// From inside the work.
  void Yield();

 private:
  absl::AnyInvocable<void()> work_;
  // Semaphores, because kvorum-sim replaces absl's mutex with one that cannot wait.
  sem_t fiber_turn_{};
  sem_t caller_turn_{};
  bool has_ended_ = false;
  std::thread thread_;
};

}  // namespace kvorum::sim
