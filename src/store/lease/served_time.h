#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/synchronization/mutex.h"

namespace kvorum::lease {

/// A clock that runs only while this member is in contact with a leader, so that leases could be renewed.
/// Never runs faster than the source of `now_ns`. Thread-safe.
class ServedTime {
 public:
  int64_t At(int64_t now_ns) const {
    const absl::MutexLock lock(&mutex_);
    return served_ns_ + (leading_ ? std::max<int64_t>(0, now_ns - noted_ns_) : 0);
  }

  /// A message from the leader arrived. The preceding gap counts if no longer than `max_gap_ns`.
  void OnLeaderHeard(int64_t now_ns, int64_t max_gap_ns) {
    const absl::MutexLock lock(&mutex_);
    Advance(now_ns, leading_ || now_ns - noted_ns_ <= max_gap_ns);
  }

  /// While this member leads, all time counts.
  void SetLeading(int64_t now_ns, bool leading) {
    const absl::MutexLock lock(&mutex_);
    Advance(now_ns, leading_);
    leading_ = leading;
  }

 private:
  void Advance(int64_t now_ns, bool counts) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (now_ns <= noted_ns_) return;
    if (counts) served_ns_ += now_ns - noted_ns_;
    noted_ns_ = now_ns;
  }

  mutable absl::Mutex mutex_;
  int64_t served_ns_ ABSL_GUARDED_BY(mutex_) = 0;  // as of noted_ns_
  int64_t noted_ns_ ABSL_GUARDED_BY(mutex_) = 0;
  bool leading_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::lease
