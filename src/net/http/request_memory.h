#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "net/admission/turnstile.h"
#include "net/http/session.h"

namespace kvorum::http {

/// Accounts for the memory of one exchange, and waits for admission of a large body. Implements
/// ResponseWriter::Keep and ResponseWriter::ExpectInput for both protocols. On the connection's loop only.
class RequestMemory {
 public:
  /// The most that a content-length can reserve, because the length has not been checked against any limit
  /// yet.
  static constexpr size_t kMaxAnnouncedBytes = 4 << 20;

  explicit RequestMemory(Session* session) : session_(*session) {}
  RequestMemory(const RequestMemory&) = delete;
  RequestMemory& operator=(const RequestMemory&) = delete;
  ~RequestMemory() { session_.kept_bytes_ -= held_bytes(); }

  bool Keep(ptrdiff_t bytes);
  /// Reserves memory for `bytes` more of the body. Unless the body is small, calls `reserved` then: inside
  /// this call, or later if waiting().
  void Expect(size_t bytes, Loop& loop, absl::AnyInvocable<void()> reserved);
  /// The client should be held back.
  bool waiting() const { return place_.has_value(); }

  void OnInput(size_t bytes) { awaited_bytes_ -= std::min(bytes, awaited_bytes_); }
  /// Memory is reserved for input that has not come yet.
  bool awaits_input() const { return awaited_bytes_ > 0 && !waiting(); }

 private:
  size_t held_bytes() const { return std::max(kept_bytes_, reserved_bytes_); }
  void Hold(size_t kept_bytes, size_t reserved_bytes);
  void Reserve(admission::Turnstile::Ticket ticket);

  Session& session_;
  size_t kept_bytes_ = 0;
  size_t reserved_bytes_ = 0;
  size_t awaited_bytes_ = 0;
  admission::Turnstile::Ticket ticket_;
  std::optional<admission::Turnstile::Place> place_;
};

}  // namespace kvorum::http
