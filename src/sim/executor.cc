#include "sim/executor.h"

#include <utility>

#include "base/check.h"
#include "sim/net/socket.h"

namespace kvorum::sim {

namespace {

/// How long a thread takes to get going.
constexpr Instant kWakeUp = 20'000;

class SharedWorker final : public Worker {
 public:
  explicit SharedWorker(Executor* thread) : thread_(*thread) {}
  void Post(Task task) override { thread_.Post(std::move(task)); }
  TimerId PostAt(MonotonicTime deadline, Task task) override {
    return thread_.PostAt(deadline, std::move(task));
  }
  void CancelTimer(TimerId timer) override { thread_.CancelTimer(timer); }
  const Clock& clock() const override { return thread_.clock(); }
  void Stop() override {}

 private:
  Executor& thread_;
};

}  // namespace

void SimExecutor::Halt() {
  halted_ = true;
  Pause();
  for (auto& [id, timer] : timers_) scheduler_->Cancel(timer.event);
  // What goes may call in here.
  const auto timers = std::exchange(timers_, {});
  const auto tasks = std::exchange(tasks_, {});
}

void SimExecutor::Post(Task task) {
  if (halted_) return;
  tasks_.push_back(std::move(task));
  Wake();
}

void SimExecutor::RunAndWait(Task task) {
  KVORUM_CHECK(halted_, "the only thread waits for itself");
  const OwnThread own(this);
  const Turn turn(*this);
  task();
}

void SimExecutor::LookupHost(const std::string& host, absl::AnyInvocable<void(const Addresses&)> done) {
  auto [addresses, time] = host_->network().LookUp(host);
  PostAfter(std::chrono::nanoseconds(time),
            [addresses = std::move(addresses), done = std::move(done)]() mutable { done(addresses); });
}

std::unique_ptr<http::Connector> SimExecutor::NewConnector() { return sim::NewConnector(host_, this); }

std::unique_ptr<Worker> SimExecutor::NewWorker() { return std::make_unique<SharedWorker>(this); }

bool SimExecutor::TryRun(absl::FunctionRef<void()> task) {
  const bool idle = !awake_ && !running_ && !paused_ && tasks_.empty();
  // Both ways are to be seen, and one that lags is to lag.
  if (!idle || lag_ > 0 || scheduler_->Between(0, 1) == 0) return false;
  running_ = true;
  task();
  running_ = false;
  return true;
}

Executor::TimerId SimExecutor::PostAt(MonotonicTime deadline, Task task) {
  const TimerId id = ++last_timer_;
  if (halted_) return id;
  const Instant when = clock_->InstantOf(deadline);
  Timer& timer = timers_[id];
  timer.task = std::move(task);
  timer.event = scheduler_->At(when, [this, id] {
    // Run in its turn; until then it can still be forgotten.
    Post([this, id] {
      auto found = timers_.extract(id);
      if (!found.empty()) found.mapped().task();
    });
  });
  return id;
}

void SimExecutor::CancelTimer(TimerId timer) {
  auto found = timers_.extract(timer);
  if (!found.empty()) scheduler_->Cancel(found.mapped().event);
}

void SimExecutor::Pause() {
  paused_ = true;
  if (awake_) scheduler_->Cancel(turn_);
  awake_ = false;
}

void SimExecutor::Resume() {
  paused_ = false;
  if (!tasks_.empty()) Wake();
}

void SimExecutor::Wake() {
  if (awake_ || paused_) return;
  awake_ = true;
  turn_ = scheduler_->After(scheduler_->Between(0, kWakeUp + lag_), [this] { Run(); });
}

void SimExecutor::Run() {
  if (blocked_until_ > scheduler_->now()) {
    turn_ = scheduler_->At(blocked_until_, [this] { Run(); });
    return;
  }
  awake_ = false;
  running_ = true;
  const OwnThread own(this);
  const Turn turn(*this);
  for (size_t n = tasks_.size(); n > 0 && blocked_until_ <= scheduler_->now(); --n) {
    Task task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
    if (check_) check_();
  }
  running_ = false;
  if (!tasks_.empty()) Wake();
}

}  // namespace kvorum::sim
