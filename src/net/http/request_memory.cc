#include "net/http/request_memory.h"

#include <utility>

namespace kvorum::http {
namespace {

/// The limit per connection on a server without admission control.
constexpr size_t kKeptLimit = 64 << 20;
/// A smaller body fits into an HTTP/2 stream's first window, so its client cannot be held back.
constexpr size_t kLargeBodyBytes = 48 << 10;

}  // namespace

bool RequestMemory::Keep(ptrdiff_t bytes) {
  const size_t kept_bytes = kept_bytes_ + static_cast<size_t>(bytes);
  if (kept_bytes > held_bytes()) {
    const size_t more = kept_bytes - held_bytes();
    const admission::Client* const client = session_.client().get();
    if (client != nullptr ? !client->Fits(more, held_bytes()) : session_.kept_bytes_ + more > kKeptLimit)
      return false;
  }
  Hold(kept_bytes, reserved_bytes_);
  return true;
}

void RequestMemory::Expect(size_t bytes, Loop& loop, absl::AnyInvocable<void()> reserved) {
  admission::Client* const client = session_.client().get();
  if (client == nullptr || bytes <= kLargeBodyBytes || awaited_bytes_ > 0 || waiting()) return;
  awaited_bytes_ = bytes;
  ticket_ = {};
  admission::Turnstile& uploads = client->admission().uploads();
  const auto cost = static_cast<admission::Cost>(bytes);
  if (std::optional<admission::Turnstile::Ticket> ticket = uploads.TryEnter(cost, loop.clock().Now())) {
    Reserve(*std::move(ticket));
    return reserved();
  }
  client->CountDelay();
  place_.emplace(
      uploads.Wait(client->owner(), cost, loop,
                   [this, reserved = std::move(reserved)](admission::Turnstile::Ticket ticket) mutable {
                     place_.reset();
                     Reserve(std::move(ticket));
                     reserved();
                   }));
}

/// The connection's share does not count here. The beginnings of its other bodies may fill that share, and
/// then none of them could be completed.
void RequestMemory::Reserve(admission::Turnstile::Ticket ticket) {
  ticket_ = std::move(ticket);
  const admission::Admission& admission = session_.client()->admission();
  if (admission.held_bytes() >= admission.limit_bytes() / 16 * 15) return;  // Keep decides
  Hold(kept_bytes_, kept_bytes_ + awaited_bytes_);
}

void RequestMemory::Hold(size_t kept_bytes, size_t reserved_bytes) {
  session_.kept_bytes_ -= held_bytes();
  kept_bytes_ = kept_bytes;
  reserved_bytes_ = reserved_bytes;
  session_.kept_bytes_ += held_bytes();
  session_.ReportMemory();
}

}  // namespace kvorum::http
