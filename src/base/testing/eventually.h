#pragma once

#include <chrono>
#include <thread>

#include "absl/functional/function_ref.h"
#include "base/clock.h"

namespace kvorum {

/// Polls `condition` until it holds. Returns false after a minute.
[[nodiscard]] inline bool Eventually(absl::FunctionRef<bool()> condition) {
  const MonotonicTime end = SystemClock().Now() + std::chrono::minutes(1);
  while (!condition()) {
    if (SystemClock().Now() > end) return false;
    std::this_thread::yield();
  }
  return true;
}

}  // namespace kvorum
