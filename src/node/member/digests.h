#pragma once

#include <atomic>
#include <deque>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "node/health/cluster_health.h"
#include "node/member/ports.h"
#include "store/apply/state.h"

namespace kvorum::member {

/// Hashes the replicated state at each apply::DigestRequest, and keeps the last results for
/// repair::Comparison. Uses at most half of the background thread's time. Thread-safe, except for Take.
class Digests {
 public:
  /// Borrows everything.
  Digests(apply::State* state, const Ports& ports)
      : state_(*state), apply_(*ports.apply_executor), background_(*ports.background_executor) {}

  /// Called on the apply thread, with the state at `index`. A concurrent compaction cancels the digest.
  void Take(uint64_t index);

  /// Read this before Recent: a digest is stored before the flag clears.
  bool is_hashing() const { return unfinished_.load() > 0; }
  std::vector<health::Digest> Recent() const;

 private:
  struct Job {
    health::Digest digest;  ///< without the keys
    mvcc::Store::HashSteps keys;
  };
  void Add(Job job);
  void Step();

  apply::State& state_;
  Executor& apply_;
  Executor& background_;
  std::atomic<int> unfinished_{0};
  std::deque<Job> jobs_;  // the one under way, and the newest; owned by the background thread
  mutable absl::Mutex mutex_;
  std::vector<health::Digest> recent_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
