#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/cond_var.h"
#include "base/executor.h"

namespace kvorum {

/// An Executor that its user owns and stops.
class Worker : public Executor {
 public:
  /// Runs what was posted before the call, drops timers, and runs nothing more. Not from the executor itself.
  virtual void Stop() = 0;
};
/// For parts that need threads of their own: StartThread, or the simulator's.
using StartWorker = std::function<std::unique_ptr<Worker>(std::string name)>;
std::unique_ptr<Worker> StartThread(std::string name);

/// An Executor with one thread of its own. Takes everything that waits in one turn, so a burst of posts costs
/// one wake-up.
class ThreadExecutor final : public Worker {
 public:
  /// `name` is the thread's name as the system shows it, at most 15 characters.
  explicit ThreadExecutor(std::string name);
  /// Stops as `Stop()` does.
  ~ThreadExecutor() override;

  void Post(Task task) override;
  bool TryRun(absl::FunctionRef<void()> task) override;
  TimerId PostAt(MonotonicTime deadline, Task task) override;
  void CancelTimer(TimerId timer) override;
  const Clock& clock() const override { return SystemClock(); }

  void Stop() override;

 private:
  void Run();
  /// Waits until there is something to run, and takes what was posted; false: the thread ends.
  bool TakeNext(std::vector<Task>* batch);
  void Wake(WakingLock& lock) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  TimerId next_timer_ ABSL_GUARDED_BY(mutex_) = 1;
  std::vector<Task> queue_ ABSL_GUARDED_BY(mutex_);
  std::map<std::pair<MonotonicTime, TimerId>, Task> timers_ ABSL_GUARDED_BY(mutex_);
  std::map<TimerId, MonotonicTime> deadlines_ ABSL_GUARDED_BY(mutex_);
  /// The thread waits on this with the mutex released; signalled only when it sleeps.
  CondVar wake_;
  bool asleep_ ABSL_GUARDED_BY(mutex_) = false;
  MonotonicTime asleep_until_ ABSL_GUARDED_BY(mutex_);
  /// Another thread runs a task in TryRun; this one has to wait for its end.
  bool lent_ ABSL_GUARDED_BY(mutex_) = false;

  std::thread thread_;  // last: starts when everything above is ready
};

}  // namespace kvorum
