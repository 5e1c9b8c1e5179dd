#pragma once

#include <chrono>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "base/cond_var.h"

namespace kvorum::cli {

/// A status that one thread sets and others wait for. Thread-safe.
class Ending {
 public:
  /// Only the first call counts.
  void Set(absl::Status status) {
    const absl::MutexLock lock(&mutex_);
    if (set_) return;
    set_ = true;
    status_ = std::move(status);
    changed_.SignalAll();
  }
  bool IsSet() const {
    const absl::MutexLock lock(&mutex_);
    return set_;
  }

  absl::Status Wait() {
    const absl::MutexLock lock(&mutex_);
    while (!set_) changed_.Wait(&mutex_);
    return status_;
  }
  /// Returns false on timeout.
  bool WaitFor(std::chrono::nanoseconds time) {
    const MonotonicTime deadline = SystemClock().Now() + time;
    const absl::MutexLock lock(&mutex_);
    while (!set_ && changed_.WaitUntil(&mutex_, deadline)) {
    }
    return set_;
  }

 private:
  mutable absl::Mutex mutex_;
  CondVar changed_;
  bool set_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

/// Blocks the calling thread.
inline void Pause(std::chrono::nanoseconds time) { Ending().WaitFor(time); }

}  // namespace kvorum::cli
