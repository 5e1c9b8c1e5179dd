#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/dynamic_limit.h"
#include "base/memory_gauge.h"
#include "net/admission/fair_queue.h"
#include "net/admission/turnstile.h"

namespace kvorum::admission {

/// Releases its memory when destroyed, on any thread. May be null.
using Reservation = std::shared_ptr<const void>;

/// The memory for responses that must exist as a whole before they are sent, and for large deletes.
///
/// Requests of similar size form a lane, with a part of the share and a fair queue of its own. Nobody
/// overtakes the first request of a lane, so each request gets its turn, and a large one does not delay small
/// ones. Shared with its reservations. Thread-safe.
class ResponseMemory : public std::enable_shared_from_this<ResponseMemory> {
 public:
  /// Smaller responses count as a request's fixed cost, and need no reservation.
  static constexpr int64_t kUnreservedBytes = 16 << 10;

  /// `share_bytes` can always be reserved, and more while the process stays below `plentiful_bytes`. `gauge`
  /// may be null.
  ResponseMemory(DynamicLimit share_bytes, DynamicLimit plentiful_bytes, const MemoryGauge* gauge)
      : share_bytes_(std::move(share_bytes)), plentiful_bytes_(std::move(plentiful_bytes)), gauge_(gauge) {}

  /// Null if the request has to wait, also if others are waiting already. Errors: ResourceExhausted if
  /// waiting would not help.
  absl::StatusOr<Reservation> TryReserve(int64_t bytes);

  int64_t reserved_bytes() const;
  size_t waiting() const { return waiting_; }

 private:
  friend class MemoryWait;
  struct Waiter;
  /// A request in kHuge exceeds what the other lanes have. One of them at a time may take memory that is not
  /// plentiful.
  enum LaneName : uint8_t { kSmall, kMedium, kLarge, kHuge };

  struct Lane {
    int64_t reserved_bytes = 0;  // without spare memory
    FairQueue queue;
    std::map<uint64_t, std::shared_ptr<Waiter>> queued;
    std::shared_ptr<Waiter> first;  // has left the queue; null only if nobody waits, or until the next poll
    std::optional<MonotonicTime> too_large_since;
    bool is_polled = false;
  };

  LaneName LaneOf(int64_t bytes) const;
  int64_t ShareOf(LaneName name) const;
  absl::StatusOr<Reservation> Reserve(LaneName name, int64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Reservation Take(int64_t& counter, int64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  void Enqueue(const std::shared_ptr<Waiter>& waiter);
  void Remove(const Waiter& waiter);
  /// Answers waiters until one has to go on waiting. Runs on `executor`.
  void Serve(LaneName name, Executor& executor, bool is_poll);

  const DynamicLimit share_bytes_;
  const DynamicLimit plentiful_bytes_;
  const MemoryGauge* const gauge_;
  std::atomic<size_t> waiting_{0};

  mutable absl::Mutex mutex_;
  std::array<Lane, 4> lanes_ ABSL_GUARDED_BY(mutex_);
  int64_t spare_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // reserved beyond the share, while memory was plentiful
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
};

/// Waits for a reservation, until destroyed. On `home` only.
class MemoryWait {
 public:
  static constexpr std::chrono::minutes kMaxWait{5};
  using Done = absl::AnyInvocable<void(absl::StatusOr<Reservation>)>;

  /// `done` never runs inside this call, and may destroy this. Errors: those of TryReserve; OverloadError.
  MemoryWait(ResponseMemory& memory, Turnstile::Owner owner, int64_t bytes, Executor& home, Done done);
  MemoryWait(const MemoryWait&) = delete;
  MemoryWait& operator=(const MemoryWait&) = delete;
  ~MemoryWait();

 private:
  const std::shared_ptr<ResponseMemory> memory_;          // shared with the admission
  const std::shared_ptr<ResponseMemory::Waiter> waiter_;  // shared with the lane, and then with the answer
  Executor::TimerId timer_ = 0;
};

}  // namespace kvorum::admission
