#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "apply/request.h"
#include "grpc/server.h"

namespace kvorum::api_v3 {

/// A call that a service makes for its caller, in the same process. Destroyed, it is cancelled.
class InnerCall {
 public:
  virtual ~InnerCall() = default;
};

bool IsInner(const grpc::CallInfo& info);
/// What a call that waits for a lock or an election holds in memory, with its inner calls.
inline constexpr size_t kWaiterBytes = 8 << 10;

/// Told, on the caller's loop, of a write that is applied after its call has timed out.
using LateResult = std::function<void(const apply::Result&)>;
/// Of an inner call that has one; else null.
const LateResult* LateResultOf(const grpc::CallInfo& info);
/// For how long the member goes on after an outage has cut a lock's request short (docs/locks.md).
inline constexpr std::chrono::minutes kCleanupTime(10);

/// Calls to the same server with the credentials of a caller: admitted, limited and applied as if he had made
/// them himself. On the caller's loop only.
class InnerCalls {
 public:
  /// `server` is borrowed.
  InnerCalls(grpc::Server* server, const grpc::CallInfo& caller, http::Loop* loop)
      : server_(server), caller_(caller.request), loop_(loop) {}

  /// `done` runs once, in a later turn of the loop, unless the call was destroyed; it may destroy it.
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;
  [[nodiscard]] std::unique_ptr<InnerCall> Start(std::string_view method, std::string_view request, Done done,
                                                 LateResult late = nullptr) const;
  template <typename Response, typename Request>
  [[nodiscard]] std::unique_ptr<InnerCall> Start(std::string_view method, const Request& request,
                                                 absl::AnyInvocable<void(absl::StatusOr<Response>)> done,
                                                 LateResult late = nullptr) const {
    return Start(
        method, request.SerializeAsString(),
        [done = std::move(done)](absl::StatusOr<std::string> encoded) mutable {
          if (!encoded.ok()) return done(encoded.status());
          Response response;
          if (!response.ParseFromString(*encoded)) return done(absl::InternalError("a malformed response"));
          done(std::move(response));
        },
        std::move(late));
  }

  /// The same for a stream with one request: `on_message` for each response, then `on_end`.
  using OnMessage = absl::AnyInvocable<void(std::string_view)>;
  using OnEnd = absl::AnyInvocable<void(absl::Status)>;
  [[nodiscard]] std::unique_ptr<InnerCall> Open(std::string_view method, std::string_view request,
                                                OnMessage on_message, OnEnd on_end) const;

 private:
  grpc::Server* server_;
  std::shared_ptr<const http::Request> caller_;
  http::Loop* loop_;
};

}  // namespace kvorum::api_v3
