#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "api/v3/call.h"
#include "api/v3/turns.h"

namespace kvorum::api_v3 {

/// For a long read that was not measured.
inline constexpr admission::Cost kTypicalLongReadCost = 2000;

/// Runs `read(cancelled)`, which returns an absl::StatusOr, on a thread for long reads once the call is
/// admitted. Back on the call's loop, either fails the call or runs `then(Call, value)`. `cancelled` is set
/// when the caller leaves, and a read that has not started by then is skipped.
template <typename Read, typename Then>
void ReadOffLoop(Call waiting, admission::Cost cost, Read read, Then then) {
  auto begin = [cost, read = std::move(read), then = std::move(then)](Call call, Ticket ticket) mutable {
    call.AddCost(cost);
    auto cancelled = std::make_shared<std::atomic<bool>>(false);  // shared with the call's loop
    call.OnCancel([cancelled] { cancelled->store(true); });
    Executor& executor = call.core().workers().NextBulk();
    executor.Post([call = std::move(call), ticket = std::move(ticket), read = std::move(read),
                   then = std::move(then), cancelled]() mutable {
      using Result = decltype(read(*cancelled));
      Result result = cancelled->load() ? Result(absl::CancelledError("context canceled")) : read(*cancelled);
      http::Loop& loop = call.loop();
      loop.Post([call = std::move(call), ticket = std::move(ticket), result = std::move(result),
                 then = std::move(then)]() mutable {
        if (!result.ok()) return call.Fail(result.status());
        then(std::move(call), *std::move(result));
      });
    });
  };
  InTurnForLongRead(std::move(waiting), cost, std::move(begin));
}

}  // namespace kvorum::api_v3
