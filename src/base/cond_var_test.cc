#include "base/cond_var.h"

#include <thread>
#include <vector>

#include "gtest/gtest.h"

namespace kvorum {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;

TEST(BaseCondVar, WaitsUntilItsDeadline) {
  absl::Mutex mutex;
  CondVar condition;
  absl::MutexLock lock(&mutex);
  const MonotonicTime deadline = SystemClock().Now() + milliseconds(5);
  while (condition.WaitUntil(&mutex, deadline)) {
  }
  EXPECT_GE(SystemClock().Now(), deadline);
  EXPECT_FALSE(condition.WaitUntil(&mutex, MonotonicTime::min()));
}

TEST(BaseCondVar, WakesAllThatWait) {
  absl::Mutex mutex;
  CondVar condition;
  int waiting = 0;
  bool over = false;
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&, timed = i % 2 == 0] {
      absl::MutexLock lock(&mutex);
      ++waiting;
      while (!over) {
        if (timed) {
          EXPECT_TRUE(condition.WaitUntil(&mutex, SystemClock().Now() + minutes(1)));
        } else {
          condition.Wait(&mutex);
        }
      }
    });
  }
  {
    absl::MutexLock lock(&mutex);
    mutex.Await(absl::Condition(+[](int* count) { return *count == 4; }, &waiting));
    over = true;
    condition.SignalAll();
  }
  for (std::thread& thread : threads) thread.join();
}

TEST(BaseCondVar, HandsATurnToAndFro) {
  absl::Mutex mutex;
  CondVar condition;
  int turn = 0;
  const auto play = [&](int own) {
    for (int i = 0; i < 2'000; ++i) {
      WakingLock lock(&mutex);
      while (turn != own) condition.Wait(&mutex);
      turn = 1 - own;
      lock.SignalAll(condition);
    }
  };
  std::thread other([&] { play(1); });
  play(0);
  other.join();
  EXPECT_EQ(turn, 0);
}

}  // namespace
}  // namespace kvorum
