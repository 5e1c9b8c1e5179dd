#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <thread>
#include <utility>

#include "base/clock.h"

namespace kvorum {

/// Lets other threads have the processor during a long computation. Linux often leaves a thread that has
/// just woken up waiting until its next tick, up to 4 ms later, even while another processor is idle.
///
/// The time yielded is at most about the time spent computing, so that the computation progresses on a busy
/// machine. Use one Yielder per computation, on one thread.
class Yielder {
 public:
  static constexpr size_t kStepsPerYield = 128;
  /// The time that may be yielded before any work is done.
  static constexpr std::chrono::milliseconds kAdvance{1};

  explicit Yielder(const Clock& clock = SystemClock(), std::function<void()> yield = std::this_thread::yield)
      : clock_(clock), yield_(std::move(yield)) {}

  /// Call after `steps` units of work of about a microsecond each.
  void Step(size_t steps = 1) {
    steps_ += steps;
    if (steps_ < kStepsPerYield) return;
    steps_ = 0;
    const MonotonicTime now = clock_.Now();
    if (now < even_at_) return;
    yield_();
    even_at_ += 2 * (clock_.Now() - now);
  }

 private:
  const Clock& clock_;
  const std::function<void()> yield_;
  size_t steps_ = 0;
  MonotonicTime even_at_ = clock_.Now() - kAdvance;  // when the time worked catches up with the time yielded
};

}  // namespace kvorum
