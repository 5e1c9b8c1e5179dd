#pragma once

#include <chrono>
#include <functional>
#include <utility>

#include "base/executor.h"

namespace kvorum {

/// Runs a task periodically, starting one interval after Start. Use only on the executor. Stop the timer or
/// the executor before destroying this object.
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
