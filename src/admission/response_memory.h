#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "admission/turnstile.h"
#include "base/memory_gauge.h"

namespace kvorum::admission {

/// Releases its memory when destroyed, on any thread. May be null.
using Reservation = std::shared_ptr<const void>;

/// The memory for responses that must exist as a whole before they are sent, and for large deletes. Shared
/// with its reservations. Thread-safe.
class ResponseMemory : public std::enable_shared_from_this<ResponseMemory> {
 public:
  /// Smaller responses count as a request's fixed cost, and need no reservation.
  static constexpr int64_t kUnreservedBytes = 16 << 10;

  /// `share_bytes` can always be reserved, and more while the process stays below `plentiful_bytes`. `gauge`
  /// may be null.
  ResponseMemory(int64_t share_bytes, int64_t plentiful_bytes, const MemoryGauge* gauge)
      : share_bytes_(share_bytes), plentiful_bytes_(plentiful_bytes), gauge_(gauge) {}

  /// Null if other reservations have to end first. Errors: ResourceExhausted if that would not help.
  absl::StatusOr<Reservation> TryReserve(int64_t bytes);

  int64_t reserved_bytes() const;
  size_t waiting() const { return waiting_; }

 private:
  friend class MemoryWait;
  /// kSole is the one reservation that may exceed the share although memory is not plentiful.
  enum Source : uint8_t { kShare, kSpare, kSole };

  Reservation Take(Source source, int64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int64_t share_bytes_;
  const int64_t plentiful_bytes_;
  const MemoryGauge* const gauge_;
  Turnstile attempts_{/*window=*/8};
  std::atomic<size_t> waiting_{0};

  mutable absl::Mutex mutex_;
  std::array<int64_t, 3> reserved_ ABSL_GUARDED_BY(mutex_){};
};

/// Waits for a reservation, until destroyed. Nothing tells when the allocator returns memory, so waiters try
/// again at intervals, a few at a time and in fair order. On `home` only.
class MemoryWait {
 public:
  static constexpr std::chrono::minutes kMaxWait{5};
  using Done = absl::AnyInvocable<void(absl::StatusOr<Reservation>)>;

  /// `done` never runs inside this call, and may destroy this. Errors: those of TryReserve; OverloadError.
  MemoryWait(ResponseMemory& memory, Turnstile::Owner owner, int64_t bytes, Executor& home, Done done);
  MemoryWait(const MemoryWait&) = delete;
  MemoryWait& operator=(const MemoryWait&) = delete;
  ~MemoryWait() { --memory_->waiting_; }

 private:
  void Queue();
  void Attempt(Turnstile::Ticket ticket);

  const std::shared_ptr<ResponseMemory> memory_;  // shared with the admission
  const Turnstile::Owner owner_;
  const int64_t bytes_;
  Executor& home_;
  Done done_;
  const MonotonicTime began_ = home_.clock().Now();
  std::optional<MonotonicTime> too_large_since_;
  std::optional<Turnstile::Place> place_;
};

}  // namespace kvorum::admission
