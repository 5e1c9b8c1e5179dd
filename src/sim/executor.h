#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>

#include "base/thread_executor.h"
#include "net/http/io/loop.h"
#include "sim/network.h"
#include "sim/node_clock.h"
#include "sim/scheduler.h"

namespace kvorum::sim {

/// One thread of one process: what is posted runs a little later, together with what else waits by then. It
/// can be stopped in its tracks, as by SIGSTOP, and ends in them, as by SIGKILL.
class SimExecutor final : public http::Loop {
 public:
  SimExecutor(Host* host, const NodeClock* clock)
      : scheduler_(&host->network().scheduler()), host_(host), clock_(clock) {}
  ~SimExecutor() override { Halt(); }

  void Post(Task task) override;
  bool TryRun(absl::FunctionRef<void()> task) override;
  TimerId PostAt(MonotonicTime deadline, Task task) override;
  void CancelTimer(TimerId timer) override;
  const Clock& clock() const override { return *clock_; }
  /// Simulated databases have no files, so the read fails.
  void Read(DirectRead*, Task done) override { Post(std::move(done)); }

  void PutOff(Task task) override { Post(std::move(task)); }
  /// At once, because nobody can wait here. REQUIRES: Halt
  void RunAndWait(Task task) override;
  void LookupHost(const std::string& host, absl::AnyInvocable<void(const Addresses&)> done) override;
  std::unique_ptr<http::Connector> NewConnector() override;
  /// For a part that wants a thread of its own, and gets this one.
  std::unique_ptr<Worker> NewWorker();

  /// Drops what waits, and whatever is posted from now on.
  void Halt();
  void Pause();
  /// From now on it takes up to so much longer before it gets going.
  void SetLag(Instant lag) { lag_ = lag; }
  void Resume();
  /// The task that is running waits for `time`: nothing else runs until then.
  void Block(Instant time) { blocked_until_ = std::max(blocked_until_, scheduler_->now()) + time; }
  /// `check` runs after each task.
  void AfterEachTask(std::function<void()> check) { check_ = std::move(check); }

 private:
  struct Timer {
    Task task;
    Scheduler::EventId event;
  };

  void Wake();
  void Run();

  Scheduler* const scheduler_;
  Host* const host_;
  const NodeClock* const clock_;
  std::deque<Task> tasks_;
  std::map<TimerId, Timer> timers_;
  TimerId last_timer_ = 0;
  Scheduler::EventId turn_ = 0;
  bool awake_ = false;
  bool running_ = false;
  bool paused_ = false;
  bool halted_ = false;
  Instant lag_ = 0;
  Instant blocked_until_ = 0;
  std::function<void()> check_;
};

}  // namespace kvorum::sim
