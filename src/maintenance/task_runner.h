#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "base/periodic.h"

namespace kvorum::maintenance {

/// Has the timers and the stop for all that a member does on its own initiative. Tasks run on the leader
/// only, one at a time, in the order in which they became due. On its executor only, except for Done.
class TaskRunner {
 public:
  /// To be called once, on any thread, when a task has ended.
  using Done = absl::AnyInvocable<void()>;
  using Task = std::function<void(Done)>;

  /// Borrows the executor, which must have stopped before the runner is destroyed.
  TaskRunner(Executor* executor, std::function<bool()> is_leader)
      : executor_(*executor), is_leader_(std::move(is_leader)) {}

  // Before Start.

  /// Returns a function that makes `task` due. However often it is called meanwhile, the task runs once.
  std::function<void()> Add(Task task);
  /// Calls `tick` on every member, also while a task runs. An interval of 0 means never.
  void Every(std::chrono::nanoseconds interval, std::function<void()> tick);

  void Start();
  /// No task begins any more. One that runs goes on.
  void Stop();

 private:
  void RunNext();

  Executor& executor_;
  const std::function<bool()> is_leader_;
  std::deque<Periodic> timers_;
  std::vector<Task> tasks_;
  std::deque<size_t> due_;
  bool started_ = false;
  bool busy_ = false;
};

}  // namespace kvorum::maintenance
