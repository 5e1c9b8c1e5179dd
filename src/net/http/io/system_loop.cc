#include "net/http/io/system_loop.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "base/check.h"
#include "base/this_thread.h"
#include "fmt/format.h"
#include "net/http/io/connecting.h"
#include "net/http/io/file_reads.h"
#include "net/http/io/host_lookup.h"
#include "net/http/io/poller.h"
#include "net/http/io/timer_heap.h"

namespace kvorum::http {

struct SystemLoop::Impl {
  explicit Impl(SystemLoop* owner) : loop(owner) {}
  /// What waits is let go of while the rest is still there.
  ~Impl() {
    DropWaiting();
    over = true;
  }

  SystemLoop* const loop;
  Poller poller;

  absl::Mutex mutex;
  std::vector<Task> queue ABSL_GUARDED_BY(mutex);
  TimerHeap timers ABSL_GUARDED_BY(mutex);
  /// The thread waits, or is about to, and has to be woken.
  bool asleep ABSL_GUARDED_BY(mutex) = false;
  bool stopping ABSL_GUARDED_BY(mutex) = false;

  // Owned by the loop's thread. The memory of those that ran is that of the next ones.
  std::vector<Task> running;
  std::deque<Task> put_off;
  bool over = false;
  std::thread thread;

  void DropWaiting() {
    poller.End();
    while (LetGo()) {
    }
  }

  /// False: nothing is left. What goes may own what leaves something more.
  bool LetGo() {
    const std::deque<Task> off = std::exchange(put_off, {});
    const std::vector<std::shared_ptr<TurnEnd>> ends = loop->TakeTurnEnds();
    absl::ReleasableMutexLock lock(&mutex);
    const std::vector<Task> posted = std::exchange(queue, {});
    const TimerHeap set = std::exchange(timers, {});
    lock.Release();
    return !off.empty() || !ends.empty() || !posted.empty() || set.size() > 0;
  }

  void Run() {
    // What was closed last tells those who wait for it by what is put off. Some put off for as long as there
    // is something to send.
    int last_rounds = 16;
    do {
      const size_t due = put_off.size();
      const MonotonicTime begun = due > 1 ? loop->clock().Now() : MonotonicTime();
      const std::optional<std::chrono::nanoseconds> timeout = Timeout();
      {
        Turn turn(*loop);
        poller.Wait(timeout);
        StayAwake();
        poller.Dispatch();
      }
      RunPosted();
      RunPutOff(due, begun);
    } while (!IsOver() || (!put_off.empty() && last_rounds-- > 0));
  }

  /// How long there is nothing to do, as far as is known; null: for ever.
  std::optional<std::chrono::nanoseconds> Timeout() {
    constexpr std::chrono::nanoseconds kNone{0};
    absl::MutexLock lock(&mutex);
    if (!queue.empty() || stopping || !put_off.empty()) return kNone;
    asleep = true;
    const std::optional<MonotonicTime> earliest = timers.Earliest();
    if (!earliest) return std::nullopt;
    return std::max(*earliest - loop->clock().Now(), kNone);
  }

  /// Until the next wait, posts are seen without a call to the system.
  void StayAwake() {
    absl::MutexLock lock(&mutex);
    asleep = false;
  }

  void RunPosted() {
    {
      absl::MutexLock lock(&mutex);
      running.swap(queue);
      if (running.empty() && !timers.Earliest()) return;
    }
    Turn turn(*loop);
    for (Task& task : running) {
      task();
      task = nullptr;
    }
    running.clear();
    RunDueTimers();
  }

  void RunDueTimers() {
    const MonotonicTime now = loop->clock().Now();
    for (;;) {
      Task due;
      {
        absl::MutexLock lock(&mutex);
        if (!stopping) due = timers.TakeDue(now);
      }
      if (!due) return;
      due();
    }
  }

  /// Runs up to `due` tasks, for as long as the rest of this round has taken, and at least for a slice. Busy
  /// connections so get half of the time, and however many they are, the others wait only for a slice.
  void RunPutOff(size_t due, MonotonicTime round_begun) {
    constexpr std::chrono::nanoseconds kSlice = std::chrono::microseconds(500);
    MonotonicTime end;
    if (due > 1) {
      const MonotonicTime now = loop->clock().Now();
      end = now + std::max<std::chrono::nanoseconds>(kSlice, now - round_begun);
    }
    while (due-- > 0) {
      {
        Turn turn(*loop);
        Task task = std::move(put_off.front());
        put_off.pop_front();
        task();
      }
      if (due > 0 && loop->clock().Now() >= end && !IsOver()) return;
    }
  }

  bool IsOver() {
    absl::MutexLock lock(&mutex);
    return stopping && queue.empty();
  }
};

SystemLoop::SystemLoop(std::string name) : impl_(std::make_unique<Impl>(this)) {
  impl_->thread = std::thread([this, name = std::move(name)] {
    BeginThread(name);
    const OwnThread own(this);
    impl_->Run();
  });
}

SystemLoop::~SystemLoop() { Stop(); }

void SystemLoop::Post(Task task) {
  bool wake = false;
  {
    absl::MutexLock lock(&impl_->mutex);
    if (impl_->stopping) return;
    impl_->queue.push_back(std::move(task));
    wake = std::exchange(impl_->asleep, false);
  }
  if (wake) impl_->poller.Wake();
}

Executor::TimerId SystemLoop::PostAt(MonotonicTime deadline, Task task) {
  bool wake = false;
  TimerId id;
  {
    absl::MutexLock lock(&impl_->mutex);
    const std::optional<MonotonicTime> earliest = impl_->timers.Earliest();
    id = impl_->timers.Add(deadline, std::move(task));
    if (!earliest || deadline < *earliest) wake = std::exchange(impl_->asleep, false);
  }
  if (wake) impl_->poller.Wake();
  return id;
}

void SystemLoop::CancelTimer(TimerId timer) {
  Task dropped;  // destroyed after the lock is released
  absl::MutexLock lock(&impl_->mutex);
  dropped = impl_->timers.Take(timer);
}

void SystemLoop::Read(DirectRead* read, Task done) { ReadFileOn(*this, read, std::move(done)); }

void SystemLoop::PutOff(Task task) {
  if (!impl_->over) impl_->put_off.push_back(std::move(task));
}

Poller& SystemLoop::poller() { return impl_->poller; }

void SystemLoop::RunAndWait(Task task) {
  KVORUM_CHECK(!InThread(), "a loop cannot wait for itself");
  absl::Notification over;
  // Also where the task is dropped.
  Post([task = std::move(task), tell = absl::Cleanup([&over] { over.Notify(); })]() mutable {
    std::exchange(task, nullptr)();
  });
  over.WaitForNotification();
}

void SystemLoop::LookupHost(const std::string& host, absl::AnyInvocable<void(const Addresses&)> done) {
  LookupHostOn(*this, host, std::move(done));
}

std::unique_ptr<Connector> SystemLoop::NewConnector() { return std::make_unique<Connecting>(*this); }

void SystemLoop::Stop() {
  if (!impl_->thread.joinable()) return;
  KVORUM_CHECK(!InThread(), "a loop cannot stop itself");
  bool wake = false;
  {
    absl::MutexLock lock(&impl_->mutex);
    impl_->stopping = true;
    wake = std::exchange(impl_->asleep, false);
  }
  if (wake) impl_->poller.Wake();
  impl_->thread.join();
}

void SystemLoop::DropWaiting() { impl_->DropWaiting(); }

LoopGroup::LoopGroup(size_t threads, std::string_view name) {
  KVORUM_CHECK(threads > 0, "a group of no loops");
  for (size_t i = 0; i < threads; ++i)
    loops_.push_back(std::make_unique<SystemLoop>(fmt::format("{}{}", name, i)));
}

LoopGroup::~LoopGroup() { Stop(); }

SystemLoop& LoopGroup::Next() {
  return *loops_[next_.fetch_add(1, std::memory_order_relaxed) % loops_.size()];
}

void LoopGroup::Stop() {
  for (auto& loop : loops_) loop->Stop();
}

void LoopGroup::DropWaiting() {
  for (auto& loop : loops_) loop->DropWaiting();
}

}  // namespace kvorum::http
