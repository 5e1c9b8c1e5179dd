#include "admission/response_memory.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "admission/admission.h"
#include "fmt/format.h"

namespace kvorum::admission {

absl::StatusOr<Reservation> ResponseMemory::TryReserve(int64_t bytes) {
  constexpr int64_t kSmallBytes = 64 << 10;
  constexpr int64_t kMediumBytes = 2 << 20;
  // Large responses leave room for smaller ones.
  const int64_t eighths = bytes <= kSmallBytes ? 8 : bytes <= kMediumBytes ? 7 : 4;
  const int64_t allowed_bytes = share_bytes_ / 8 * eighths;
  const absl::MutexLock lock(&mutex_);
  if (reserved_[kShare] + bytes <= allowed_bytes) return Take(kShare, bytes);
  const bool may_be_sole = bytes > allowed_bytes && reserved_[kSole] == 0;
  if (gauge_ == nullptr) return may_be_sole ? Take(kSole, bytes) : nullptr;
  // Reserved memory may not be allocated yet.
  const int64_t used_bytes = gauge_->used_bytes() + reserved_[kSpare] + reserved_[kSole];
  // A slow reader's response is both reserved and allocated, and must not block the others for that reason.
  if (used_bytes + bytes <= plentiful_bytes_ + std::min(reserved_[kSole], plentiful_bytes_ / 2))
    return Take(kSpare, bytes);
  const int64_t free_bytes = std::max<int64_t>(gauge_->limit_bytes() / 16 * 15 - used_bytes, 0);
  if (may_be_sole && bytes <= free_bytes) return Take(kSole, bytes);
  if (!may_be_sole || reserved_[kSpare] > 0) return nullptr;
  return absl::ResourceExhaustedError(
      fmt::format("etcdserver: the request needs {} MiB of memory, but the member has {} MiB left: split the "
                  "request into smaller key ranges, compact the history, or raise the memory limit",
                  bytes >> 20, free_bytes >> 20));
}

Reservation ResponseMemory::Take(Source source, int64_t bytes) {
  reserved_[source] += bytes;
  return {static_cast<const void*>(this), [self = shared_from_this(), source, bytes](const void*) {
            const absl::MutexLock lock(&self->mutex_);
            self->reserved_[source] -= bytes;
          }};
}

int64_t ResponseMemory::reserved_bytes() const {
  const absl::MutexLock lock(&mutex_);
  return reserved_[kShare] + reserved_[kSpare] + reserved_[kSole];
}

MemoryWait::MemoryWait(ResponseMemory& memory, Turnstile::Owner owner, int64_t bytes, Executor& home,
                       Done done)
    : memory_(memory.shared_from_this()), owner_(owner), bytes_(bytes), home_(home), done_(std::move(done)) {
  ++memory_->waiting_;
  Queue();
}

void MemoryWait::Queue() {
  place_.emplace(
      memory_->attempts_.Wait(owner_, /*cost=*/1, home_, std::bind_front(&MemoryWait::Attempt, this)));
}

void MemoryWait::Attempt(Turnstile::Ticket ticket) {
  constexpr std::chrono::milliseconds kPause(10);
  // The allocator returns most freed memory within this time, and etcdctl waits a second longer.
  constexpr std::chrono::seconds kReleaseTime(4);
  absl::StatusOr<Reservation> reserved = memory_->TryReserve(bytes_);
  const MonotonicTime now = home_.clock().Now();
  too_large_since_ = reserved.ok() ? std::nullopt : std::optional(too_large_since_.value_or(now));
  if (reserved.ok() ? *reserved != nullptr : now - too_large_since_.value_or(now) >= kReleaseTime)
    return std::exchange(done_, nullptr)(std::move(reserved));
  if (now - began_ >= kMaxWait) return std::exchange(done_, nullptr)(OverloadError());
  home_.PostAfter(kPause, [ticket = std::move(ticket)] {});
  Queue();
}

}  // namespace kvorum::admission
