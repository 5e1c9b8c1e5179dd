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
#include "net/grpc/server.h"
#include "store/apply/request.h"

namespace kvorum::api_v3 {

/// An in-process call that a service makes on behalf of a caller. The destructor cancels the call.
class InnerCall {
 public:
  virtual ~InnerCall() = default;
};

bool IsInner(const grpc::CallInfo& info);
/// The memory held by a call that waits for a lock or an election, including inner calls.
inline constexpr size_t kWaiterBytes = 8 << 10;

/// Called on the caller's loop if a write is applied after the call has timed out.
using LateResult = std::function<void(const apply::Result&)>;
/// Returns null unless `info` is an inner call with a LateResult.
const LateResult* LateResultOf(const grpc::CallInfo& info);
/// How long the member keeps trying to clean up after an outage has interrupted a lock request
/// (docs/guide/clients.md, "Locks and elections").
inline constexpr std::chrono::minutes kCleanupTime(10);

/// Makes calls to the same server with a caller's credentials. The calls are admitted, limited and applied
/// like the caller's own. On the caller's loop only.
class InnerCalls {
 public:
  /// `server` is borrowed.
  InnerCalls(grpc::Server* server, const grpc::CallInfo& caller, http::Loop* loop)
      : server_(server), caller_(caller.request), loop_(loop) {}

  /// `done` runs once, in a later turn of the loop, unless the call was destroyed. `done` may destroy the
  /// call.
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
