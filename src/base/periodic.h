#pragma once

#include <chrono>
#include <functional>
#include <utility>

#include "base/executor.h"

namespace kvorum {

/// Runs a task again and again, first one interval after Start. To be used on its executor only, which must
/// not run it after this object is gone.
class Periodic {
 public:
  Periodic(Executor* executor, std::chrono::nanoseconds interval, std::function<void()> task)
      : executor_(*executor), interval_(interval), task_(std::move(task)) {}

  void Start() {
    timer_ = executor_.PostAfter(interval_, [this] {
      Start();
      task_();
    });
  }
  void Stop() { executor_.CancelTimer(timer_); }

 private:
  Executor& executor_;
  const std::chrono::nanoseconds interval_;
  const std::function<void()> task_;
  Executor::TimerId timer_ = 0;
};

}  // namespace kvorum
