#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "node/member/greeting.h"

namespace kvorum::bootstrap {

/// Passes join handshakes between the peer port and the startup loop. One for each process; thread-safe.
class Greetings {
 public:
  explicit Greetings(const Clock* clock) : clock_(*clock) {}

  /// Records the caller, and returns this machine's handshake; nothing before the first Publish.
  std::optional<member::Greeting> Answer(const member::Greeting& caller) {
    const absl::MutexLock lock(&mutex_);
    if (caller.stage == member::Greeting::Stage::kEmpty) return own_;
    if (calls_.size() >= kMaxCalls) calls_.erase(calls_.begin());
    // A running member's handshake has more information, so keep that one while the member restarts.
    member::Greeting& call = calls_.try_emplace(caller.url(), caller).first->second;
    if (caller.stage >= call.stage || caller.cluster != call.cluster) call = caller;
    return own_;
  }
  /// Called for `kvorumctl init`.
  void RequestInit() {
    const absl::MutexLock lock(&mutex_);
    init_expiry_ = clock_.Now() + kInitTimeout;
  }

  void Publish(member::Greeting own) {
    const absl::MutexLock lock(&mutex_);
    own_ = std::move(own);
  }
  std::vector<member::Greeting> calls() const {
    const absl::MutexLock lock(&mutex_);
    std::vector<member::Greeting> all;
    all.reserve(calls_.size());
    for (const auto& [url, call] : calls_) all.push_back(call);
    return all;
  }
  bool is_init_requested() const {
    const absl::MutexLock lock(&mutex_);
    return clock_.Now() < init_expiry_;
  }

 private:
  /// A failed `init` must not bootstrap a cluster much later.
  static constexpr std::chrono::seconds kInitTimeout{10};
  static constexpr size_t kMaxCalls = 64;

  const Clock& clock_;
  mutable absl::Mutex mutex_;
  std::optional<member::Greeting> own_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, member::Greeting> calls_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime init_expiry_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::min();
};

}  // namespace kvorum::bootstrap
