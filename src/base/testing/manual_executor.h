#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/executor.h"

namespace kvorum::testing {

/// A clock that moves only through Set.
class ManualClock final : public Clock {
 public:
  MonotonicTime Now() const override { return now_; }
  WallTime WallNow() const override { return WallTime(kBegin + now_.time_since_epoch()); }
  void Set(MonotonicTime now) { now_ = now; }

 private:
  static constexpr std::chrono::seconds kBegin{1'600'000'000};
  MonotonicTime now_{std::chrono::hours(1)};
};

/// An executor that runs tasks only on request.
class ManualExecutor final : public Executor {
 public:
  explicit ManualExecutor(const Clock* clock) : clock_(clock) {}

  void Post(Task task) override { tasks_.push_back(std::move(task)); }
  TimerId PostAt(MonotonicTime deadline, Task task) override {
    timers_.emplace(std::pair(deadline, ++last_timer_), std::move(task));
    return last_timer_;
  }
  void CancelTimer(TimerId timer) override {
    std::erase_if(timers_, [timer](const auto& entry) { return entry.first.second == timer; });
  }
  const Clock& clock() const override { return *clock_; }

  /// Runs one task or one due timer. Returns false if there is none.
  bool RunOne() {
    Task task;
    if (!tasks_.empty()) {
      task = std::move(tasks_.front());
      tasks_.pop_front();
    } else if (!timers_.empty() && timers_.begin()->first.first <= clock_->Now()) {
      task = std::move(timers_.begin()->second);
      timers_.erase(timers_.begin());
    } else {
      return false;
    }
    task();
    return true;
  }
  /// Runs everything that is due within `time`, and advances `clock`, which must be the executor's.
  void RunFor(ManualClock* clock, std::chrono::nanoseconds time) {
    const MonotonicTime end = clock->Now() + time;
    for (;;) {
      while (RunOne()) {
      }
      if (NextTimer().value_or(MonotonicTime::max()) > end) break;
      clock->Set(*NextTimer());
    }
    clock->Set(end);
  }
  std::optional<MonotonicTime> NextTimer() const {
    if (timers_.empty()) return std::nullopt;
    return timers_.begin()->first.first;
  }

 private:
  const Clock* const clock_;
  std::deque<Task> tasks_;
  std::map<std::pair<MonotonicTime, TimerId>, Task> timers_;
  TimerId last_timer_ = 0;
};

}  // namespace kvorum::testing
