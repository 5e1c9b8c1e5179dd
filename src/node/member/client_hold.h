#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"

namespace kvorum::member {

/// Delays the responses to clients after a contested entry (apply/contested.h), until the member has been
/// compared with etcd, and refuses clients while the member is outvoted. Thread-safe. Callbacks run without a
/// lock, inside the call that decides their result.
class ClientHold {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  /// Whether Wait would succeed at once. One atomic load, like is_refusing.
  bool is_open() const { return state_.load() == State::kOpen; }
  bool is_refusing() const { return state_.load() == State::kRefusing; }
  /// Calls `done` when the entries that are held now have been released. Errors: OutvotedError, StoppedError.
  void Wait(Done done);

  /// Holds responses until the entry at `index` is released.
  void Hold(uint64_t index);
  /// Releases the entries up to `index`. Does not end a refusal.
  void Release(uint64_t index);
  /// Fails all callers of Wait until Resume.
  void Refuse();
  void Resume();
  /// Fails the callers that are waiting.
  void Stop();
  /// `listener` runs when a refusal begins.
  void OnRefusal(std::function<void()> listener);

 private:
  enum class State : uint8_t { kOpen, kHolding, kRefusing };
  struct Waiter {
    uint64_t index;
    Done done;
  };

  /// Ends the wait of the callers up to `index`.
  void Finish(uint64_t index, const absl::Status& status);
  void SetState(bool is_refusing) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::atomic<State> state_{State::kOpen};  // written under the mutex
  absl::Mutex mutex_;
  uint64_t held_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t released_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);  // by index
  std::vector<std::function<void()>> listeners_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
