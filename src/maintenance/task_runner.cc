#include "maintenance/task_runner.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum::maintenance {

std::function<void()> TaskRunner::Add(Task task) {
  tasks_.push_back(std::move(task));
  return [this, number = tasks_.size() - 1] {
    if (std::ranges::count(due_, number) == 0) due_.push_back(number);
    RunNext();
  };
}

void TaskRunner::Every(std::chrono::nanoseconds interval, std::function<void()> tick) {
  if (interval > std::chrono::nanoseconds(0)) timers_.emplace_back(&executor_, interval, std::move(tick));
}

void TaskRunner::Start() {
  started_ = true;
  for (Periodic& timer : timers_) timer.Start();
}

void TaskRunner::Stop() {
  if (!std::exchange(started_, false)) return;
  for (Periodic& timer : timers_) timer.Stop();
}

void TaskRunner::RunNext() {
  if (!started_ || !is_leader_()) due_.clear();
  if (busy_ || due_.empty()) return;
  busy_ = true;
  const size_t number = due_.front();
  due_.pop_front();
  tasks_[number]([this] {
    executor_.Post([this] {
      KVORUM_CHECK(busy_, "a task has ended twice");
      busy_ = false;
      RunNext();
    });
  });
}

}  // namespace kvorum::maintenance
