#pragma once

#include <atomic>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/clock.h"

namespace kvorum {

/// A condition variable for absl::Mutex with monotonic deadlines. Abseil's own deadlines follow the wall
/// clock, so a backward clock step prolongs them. Spurious wake-ups are possible.
///
/// REQUIRES: the mutex is held for all calls
class CondVar {
 public:
  CondVar() = default;
  CondVar(const CondVar&) = delete;
  CondVar& operator=(const CondVar&) = delete;

  void Wait(absl::Mutex* mutex) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  /// Returns false if the deadline has passed.
  bool WaitUntil(absl::Mutex* mutex, MonotonicTime deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  /// Wakes all waiters, and makes no system call if there are none. To unlock the mutex first, use
  /// WakingLock.
  void SignalAll();

 private:
  friend class WakingLock;

  /// Marks the current waits as signalled. Returns the futex word to wake, or null if there are no waiters.
  std::atomic<uint32_t>* EndWaits();

  std::atomic<uint32_t> signals_{0};  // the futex word, which the kernel reads without the mutex
  uint32_t waiters_ = 0;
};

/// A scoped lock that wakes the waiters of one condition after unlocking, so that they do not block on the
/// mutex.
class ABSL_SCOPED_LOCKABLE WakingLock {
 public:
  explicit WakingLock(absl::Mutex* mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex) : mutex_(mutex) {
    mutex->Lock();
  }
  ~WakingLock() ABSL_UNLOCK_FUNCTION();
  WakingLock(const WakingLock&) = delete;
  WakingLock& operator=(const WakingLock&) = delete;

  /// REQUIRES: no other condition was signalled through this lock
  void SignalAll(CondVar& condition);

 private:
  absl::Mutex* const mutex_;
  std::atomic<uint32_t>* signalled_ = nullptr;
};

}  // namespace kvorum
