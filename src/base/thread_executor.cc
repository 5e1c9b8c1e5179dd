#include "base/thread_executor.h"

#include "base/check.h"
#include "base/this_thread.h"

namespace kvorum {

ThreadExecutor::ThreadExecutor(std::string name)
    : thread_([this, name = std::move(name)] {
        BeginThread(name);
        Run();
      }) {}

ThreadExecutor::~ThreadExecutor() { Stop(); }

void ThreadExecutor::Wake(WakingLock& lock) {
  // Who has borrowed this executor looks at what came meanwhile.
  if (!asleep_ || lent_) return;
  asleep_ = false;
  lock.SignalAll(wake_);
}

void ThreadExecutor::Post(Task task) {
  WakingLock lock(&mutex_);
  if (stopping_) return;
  queue_.push_back(std::move(task));
  Wake(lock);
}

bool ThreadExecutor::TryRun(absl::FunctionRef<void()> task) {
  {
    absl::MutexLock lock(&mutex_);
    if (!asleep_ || lent_ || stopping_) return false;
    lent_ = true;
  }
  task();
  WakingLock lock(&mutex_);
  lent_ = false;
  const bool new_timer = !timers_.empty() && timers_.begin()->first.first < asleep_until_;
  if (!queue_.empty() || new_timer || stopping_) Wake(lock);
  return true;
}

Executor::TimerId ThreadExecutor::PostAt(MonotonicTime deadline, Task task) {
  WakingLock lock(&mutex_);
  const TimerId id = next_timer_++;
  if (stopping_) return id;
  const bool earliest = timers_.empty() || deadline < timers_.begin()->first.first;
  timers_.emplace(std::pair(deadline, id), std::move(task));
  deadlines_.emplace(id, deadline);
  if (earliest) Wake(lock);
  return id;
}

void ThreadExecutor::CancelTimer(TimerId timer) {
  Task dropped;  // destroyed after the lock is released
  absl::MutexLock lock(&mutex_);
  auto it = deadlines_.find(timer);
  if (it == deadlines_.end()) return;
  auto entry = timers_.find(std::pair(it->second, timer));
  dropped = std::move(entry->second);
  timers_.erase(entry);
  deadlines_.erase(it);
}

void ThreadExecutor::Stop() {
  {
    absl::MutexLock lock(&mutex_);
    stopping_ = true;
    wake_.SignalAll();
  }
  if (!thread_.joinable()) return;
  KVORUM_CHECK(thread_.get_id() != std::this_thread::get_id(), "an executor cannot stop itself");
  thread_.join();
}

bool ThreadExecutor::TakeNext(std::vector<Task>* batch) {
  absl::MutexLock lock(&mutex_);
  while (lent_ || (queue_.empty() && !stopping_)) {
    const bool timed = !lent_ && !timers_.empty();
    asleep_until_ = timed ? timers_.begin()->first.first : MonotonicTime::max();
    if (timed && asleep_until_ <= clock().Now()) return true;
    asleep_ = true;
    if (timed) {
      wake_.WaitUntil(&mutex_, asleep_until_);
    } else {
      wake_.Wait(&mutex_);
    }
    asleep_ = false;
  }
  if (queue_.empty()) {
    timers_.clear();
    deadlines_.clear();
    return false;
  }
  batch->swap(queue_);
  return true;
}

void ThreadExecutor::Run() {
  std::vector<Task> batch;
  while (TakeNext(&batch)) {
    for (Task& task : batch) task();
    batch.clear();

    // Due timers run one by one, so that each may still cancel the next.
    for (;;) {
      Task due;
      {
        absl::MutexLock lock(&mutex_);
        if (stopping_ || timers_.empty() || timers_.begin()->first.first > clock().Now()) break;
        deadlines_.erase(timers_.begin()->first.second);
        due = std::move(timers_.begin()->second);
        timers_.erase(timers_.begin());
      }
      due();
    }
  }
}

std::unique_ptr<Worker> StartThread(std::string name) {
  return std::make_unique<ThreadExecutor>(std::move(name));
}

}  // namespace kvorum
