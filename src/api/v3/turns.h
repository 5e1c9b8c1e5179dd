#pragma once

#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "api/v3/call.h"
#include "net/admission/client.h"

namespace kvorum::api_v3 {

// How calls wait for their turn (docs/internals/architecture.md, "Fairness"). All on the call's loop. A call
// without a client, on a server without admission, never waits.

using Ticket = admission::Turnstile::Ticket;

/// Queues the call. Unless the caller leaves or `deadline` passes first, the call goes on with `then`. Uses
/// Call::OnCancel meanwhile. REQUIRES: call.client()
void AwaitTurn(Call call, admission::Turnstile& turnstile, admission::Cost cost,
               std::optional<MonotonicTime> deadline, absl::AnyInvocable<void(Call, Ticket)> then);

/// Runs `then(Call, Ticket)`, at once or later, when the threads for long reads can take the call.
template <typename Then>
void InTurnForLongRead(Call call, admission::Cost cost, Then then) {
  if (call.client() == nullptr) return then(std::move(call), Ticket());
  admission::Turnstile& turnstile = call.client()->admission().long_reads();
  std::optional<Ticket> ticket = turnstile.TryEnter(cost, call.ready());
  if (ticket) return then(std::move(call), *std::move(ticket));
  AwaitTurn(std::move(call), turnstile, cost, std::nullopt, std::move(then));
}

/// Runs `then(Call)`, at once or later, when its I/O thread has time to read up to `keys`.
template <typename Then>
void InTurnForShortRead(Call call, int64_t keys, Then then) {
  if (call.client() == nullptr) return then(std::move(call));
  admission::Turnstile& turnstile = call.client()->admission().short_reads();
  if (turnstile.TryEnter(0, call.ready())) return then(std::move(call));
  AwaitTurn(std::move(call), turnstile, admission::kRequestCost + admission::ReadCost(keys), std::nullopt,
            [then = std::move(then)](Call admitted, Ticket) mutable { then(std::move(admitted)); });
}

/// Reserves `bytes` until the response is sent. Returns false if the call has to AwaitMemory.
bool TryReserve(Call& call, int64_t bytes);
/// As AwaitTurn, until the caller's own deadline. Refuses a call that cannot fit.
void AwaitMemory(Call call, int64_t bytes, absl::AnyInvocable<void(Call)> then);

/// Charges for a read that the call's I/O thread has just done. The charge lasts until the thread's next
/// poll.
void ChargeShortRead(Call& call, admission::Cost cost);

}  // namespace kvorum::api_v3
