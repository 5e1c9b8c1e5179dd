#include "operations/maintenance/scheduler.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum::maintenance {

std::function<void()> Scheduler::Add(Lane lane, Task task) {
  return [this, lane, added = &tasks_.emplace_back(std::move(task))] {
    std::deque<const Task*>& due = StateOf(lane).due;
    if (!std::ranges::contains(due, added)) due.push_back(added);
    RunNext(lane);
  };
}

void Scheduler::Every(std::chrono::nanoseconds interval, std::function<void()> tick) {
  if (interval > std::chrono::nanoseconds(0)) timers_.emplace_back(&executor_, interval, std::move(tick));
}

void Scheduler::Start() {
  is_running_.store(true);
  for (Periodic& timer : timers_) timer.Start();
}

void Scheduler::Stop() {
  if (!is_running_.exchange(false)) return;
  for (Periodic& timer : timers_) timer.Stop();
  for (State& lane : lanes_) lane.due.clear();
}

bool Scheduler::IsFree(Lane lane) const {
  const State& state = lanes_[static_cast<size_t>(lane)];
  return !state.is_busy && state.pause_timer == 0 && MayRun(lane);
}

Scheduler::Done Scheduler::Begin(Lane lane) {
  KVORUM_CHECK(!std::exchange(StateOf(lane).is_busy, true), "two tasks run in one lane");
  return [this, lane] {
    executor_.Post([this, lane] {
      KVORUM_CHECK(std::exchange(StateOf(lane).is_busy, false), "a task has ended twice");
      RunNext(lane);
    });
  };
}

void Scheduler::Pause(Lane lane, std::chrono::nanoseconds time) {
  Executor::TimerId& timer = StateOf(lane).pause_timer;
  executor_.CancelTimer(timer);
  timer = executor_.PostAfter(time, [this, lane] {
    StateOf(lane).pause_timer = 0;
    RunNext(lane);
  });
}

void Scheduler::RunNext(Lane lane) {
  State& state = StateOf(lane);
  if (!MayRun(lane)) state.due.clear();
  if (state.due.empty() || state.is_busy || state.pause_timer != 0) return;
  const Task& task = *state.due.front();
  state.due.pop_front();
  task(Begin(lane));
}

void Scheduler::CheckInvariants() const {
  for (const State& lane : lanes_) {
    KVORUM_CHECK(lane.due.empty() || lane.is_busy || lane.pause_timer != 0, "a task waits for nothing");
    KVORUM_CHECK(lane.due.empty() || is_running(), "a task is due after the stop");
    KVORUM_CHECK(lane.due.size() <= tasks_.size(), "a task is due twice");
  }
}

}  // namespace kvorum::maintenance
