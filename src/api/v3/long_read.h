#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "api/v3/call.h"

namespace kvorum::api_v3 {

/// Runs `read(cancelled)`, which gives an absl::StatusOr, on a thread for long reads. Back on the call's
/// loop, the call fails with its error or goes on with `then(Call, value)`. `cancelled` is set when the
/// caller has left; a read that has not begun by then never does.
template <typename Read, typename Then>
void ReadOffLoop(Call call, Read read, Then then) {
  auto cancelled = std::make_shared<std::atomic<bool>>(false);  // shared with the call's loop
  call.OnCancel([cancelled] { cancelled->store(true); });
  Executor& executor = call.core().bulk_executor();
  executor.Post([call = std::move(call), read = std::move(read), then = std::move(then),
                 cancelled]() mutable {
    using Result = decltype(read(*cancelled));
    Result result = cancelled->load() ? Result(absl::CancelledError("context canceled")) : read(*cancelled);
    http::Loop& loop = call.loop();
    loop.Post([call = std::move(call), result = std::move(result), then = std::move(then)]() mutable {
      if (!result.ok()) return call.Fail(result.status());
      then(std::move(call), *std::move(result));
    });
  });
}

}  // namespace kvorum::api_v3
