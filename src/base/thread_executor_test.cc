#include "base/thread_executor.h"

#include <pthread.h>

#include <thread>
#include <vector>

#include "absl/synchronization/notification.h"
#include "base/testing/eventually.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;
constexpr absl::Duration kBound = absl::Seconds(30);

TEST(BaseThreadExecutor, RunsTasksInOrderOnItsThread) {
  ThreadExecutor executor("test-executor");
  std::vector<int> order;
  std::string name(16, '\0');
  for (int i = 0; i < 1000; ++i) executor.Post([&order, i] { order.push_back(i); });
  absl::Notification done;
  executor.Post([&] {
    pthread_getname_np(pthread_self(), name.data(), name.size());
    done.Notify();
  });
  ASSERT_TRUE(done.WaitForNotificationWithTimeout(kBound));
  ASSERT_EQ(order.size(), 1000u);
  EXPECT_TRUE(std::is_sorted(order.begin(), order.end()));
  EXPECT_STREQ(name.c_str(), "test-executor");
}

TEST(BaseThreadExecutor, TakesTasksFromManyThreadsAndFromItsOwnTasks) {
  ThreadExecutor executor("many");
  int ran = 0;
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 1000; ++i) executor.Post([&] { executor.Post([&] { ++ran; }); });
    });
  }
  for (std::thread& thread : threads) thread.join();
  absl::Notification done;
  executor.Post([&] { executor.Post([&] { done.Notify(); }); });
  ASSERT_TRUE(done.WaitForNotificationWithTimeout(kBound));
  EXPECT_EQ(ran, 4000);
}

TEST(BaseThreadExecutor, RunsTimersByDeadline) {
  ThreadExecutor executor("timers");
  std::vector<int> order;
  absl::Notification done;
  // On the executor's thread, so that no timer runs before all are set.
  executor.Post([&] {
    const MonotonicTime now = executor.clock().Now();
    executor.PostAt(now + std::chrono::milliseconds(3), [&] {
      order.push_back(3);
      done.Notify();
    });
    executor.PostAt(now + std::chrono::milliseconds(1), [&] { order.push_back(1); });
    executor.PostAt(now + std::chrono::milliseconds(2), [&, now] {
      EXPECT_GE(executor.clock().Now(), now + std::chrono::milliseconds(2));
      order.push_back(2);
    });
  });
  ASSERT_TRUE(done.WaitForNotificationWithTimeout(kBound));
  EXPECT_THAT(order, ElementsAre(1, 2, 3));
}

TEST(BaseThreadExecutor, CancelledTimerDoesNotRun) {
  ThreadExecutor executor("cancel");
  bool cancelled_ran = false;
  absl::Notification done;
  executor.Post([&] {
    const MonotonicTime now = executor.clock().Now();
    // Both are due in the same turn; the first forgets the second.
    auto second = std::make_shared<Executor::TimerId>();
    executor.PostAt(now, [&, second] { executor.CancelTimer(*second); });
    *second = executor.PostAt(now, [&] { cancelled_ran = true; });
    executor.PostAt(now + std::chrono::milliseconds(1), [&] { done.Notify(); });
  });
  ASSERT_TRUE(done.WaitForNotificationWithTimeout(kBound));
  EXPECT_FALSE(cancelled_ran);
}

/// Runs `task` on this thread as soon as `executor` sleeps.
void RunWhenIdle(ThreadExecutor& executor, absl::FunctionRef<void()> task) {
  ASSERT_TRUE(Eventually([&] { return executor.TryRun(task); }));
}

TEST(BaseThreadExecutor, LendsItselfWhileItHasNothingToDo) {
  ThreadExecutor executor("lent");
  std::thread::id ran_on;
  RunWhenIdle(executor, [&] {
    ran_on = std::this_thread::get_id();
    EXPECT_FALSE(executor.TryRun([] {})) << "a task inside a task";
  });
  EXPECT_EQ(ran_on, std::this_thread::get_id());

  absl::Notification begun, end;
  executor.Post([&] {
    begun.Notify();
    end.WaitForNotification();
  });
  begun.WaitForNotification();
  EXPECT_FALSE(executor.TryRun([] {})) << "while another task runs";
  end.Notify();
}

TEST(BaseThreadExecutor, RunsWhatCameWhileItWasLent) {
  ThreadExecutor executor("lent");
  bool returned = false;  // without a lock: tasks of an executor never run at the same time
  absl::Notification task, timer;
  RunWhenIdle(executor, [&] {
    executor.Post([&] {
      EXPECT_TRUE(returned);
      task.Notify();
    });
    executor.PostAfter(std::chrono::milliseconds(1), [&] { timer.Notify(); });
    EXPECT_FALSE(task.WaitForNotificationWithTimeout(absl::Milliseconds(5)));
    returned = true;
  });
  EXPECT_TRUE(task.WaitForNotificationWithTimeout(kBound));
  EXPECT_TRUE(timer.WaitForNotificationWithTimeout(kBound));
}

TEST(BaseThreadExecutor, RunsOneTaskAtATimeWhoeverRunsThem) {
  ThreadExecutor executor("one");
  int ran = 0;  // without a lock
  int lent = 0;
  std::thread other([&] {
    for (int i = 0; i < 20'000; ++i) {
      if (executor.TryRun([&] { ++ran; })) ++lent;
    }
  });
  for (int i = 0; i < 2'000; ++i) {
    executor.Post([&] { ++ran; });
    if (i % 16 == 0) executor.PostAfter(std::chrono::microseconds(10), [&] { ++ran; });
    if (i % 8 == 0) std::this_thread::yield();
  }
  other.join();
  absl::Notification done;
  executor.PostAfter(std::chrono::milliseconds(1), [&] { done.Notify(); });
  ASSERT_TRUE(done.WaitForNotificationWithTimeout(kBound));
  EXPECT_EQ(ran, lent + 2'000 + 125);
}

TEST(BaseThreadExecutor, StopsWhileItIsLent) {
  auto executor = std::make_unique<ThreadExecutor>("lent");
  std::thread stopper;
  bool ran = false;
  RunWhenIdle(*executor, [&] {
    executor->Post([&] { ran = true; });
    absl::Notification stopping;
    stopper = std::thread([&] {
      stopping.Notify();
      executor->Stop();
    });
    stopping.WaitForNotification();
  });
  stopper.join();
  EXPECT_TRUE(ran);
  EXPECT_FALSE(executor->TryRun([] {}));
}

TEST(BaseThreadExecutor, StopFinishesTheQueueAndDropsTheRest) {
  ThreadExecutor executor("stop");
  int ran = 0;
  for (int i = 0; i < 100; ++i) executor.Post([&] { ++ran; });
  executor.PostAfter(std::chrono::hours(1), [&] { ran = -1; });
  executor.Stop();
  EXPECT_EQ(ran, 100);
  auto late = std::make_shared<int>(0);
  executor.Post([&, late] { ran = -1; });
  EXPECT_EQ(late.use_count(), 1);
  executor.Stop();
  EXPECT_EQ(ran, 100);
}

}  // namespace
}  // namespace kvorum
