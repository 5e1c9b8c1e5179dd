#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "base/clock.h"
#include "base/log.h"
#include "net/grpc/client.h"
#include "net/http/io/loop.h"
#include "net/http/tls/tls.h"

namespace kvorum::client {

struct ClusterOptions {
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};  ///< as in grpc::ChannelOptions
  std::shared_ptr<const http::TlsContext> tls;              ///< null: https:// uses the system's CAs
  std::string user;                                         ///< empty: no login
  std::string password;
  std::string token;  ///< sent instead of logging in
  std::chrono::nanoseconds dial_timeout = std::chrono::seconds(5);
  std::chrono::nanoseconds keepalive_time = std::chrono::seconds(10);
  std::chrono::nanoseconds keepalive_timeout = std::chrono::seconds(6);
  size_t max_receive_bytes = INT32_MAX;
  size_t max_send_bytes = size_t{2} << 20;
  Logger* logger = &NullLogger();  ///< borrowed
  /// See ClientOptions; may be null.
  std::function<void(const absl::Status& why)> on_interruption;
};

/// Whether to resend a failed request that the server may have received.
enum class Retry : uint8_t {
  kYes,            ///< for idempotent requests
  kNo,             ///< resends only a request that was certainly not accepted
  kUntilAnswered,  ///< without a time limit; the timeout applies to each attempt
};

struct CallOptions {
  std::chrono::nanoseconds timeout = std::chrono::nanoseconds::max();
  Retry retry = Retry::kYes;
  size_t max_response_bytes = SIZE_MAX;  ///< a longer response is not read: IsResponseTooLarge
  /// Called before each retry; false ends the call with the last error. May be null.
  std::function<bool()> is_wanted = nullptr;
};

bool IsResponseTooLarge(const absl::Status& status);
/// Whether the member rejected the token, without executing the request.
bool IsTokenError(const absl::Status& status);
/// Whether the method is one of Kvorum's own, and the members that answered run etcd. A call tries each
/// endpoint.
bool IsRefusedByEtcd(const absl::Status& status);

/// Whether a request that ended with this error may have been carried out, or may be yet.
bool MayHaveHappened(const absl::Status& status);

/// Whether this is the thread of any Cluster.
bool RunsCallbacks();

/// Sends encoded messages to a cluster, with automatic login, failover and retries. All callbacks run on the
/// object's single thread, and must not block. Thread-safe.
class Cluster : public std::enable_shared_from_this<Cluster> {
 public:
  static std::shared_ptr<Cluster> Create(ClusterOptions options);
  /// Calls Stop.
  ~Cluster();

  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string> response)>;
  /// Errors: the server's; DeadlineExceeded; Unavailable; Cancelled after Stop. With Retry::kNo, check
  /// MayHaveHappened. `done` runs once, never inside the call.
  void Call(std::string method, std::string request, CallOptions options, Done done);
  /// The same with messages: `done` takes an absl::StatusOr<Response>.
  template <typename Response, typename Request, typename Then>  // NOLINTNEXTLINE(*-value-param): they move
  void CallMessage(std::string method, const Request& request, CallOptions options, Then done) {
    Call(std::move(method), request.SerializeAsString(), std::move(options),
         [done = std::move(done)](absl::StatusOr<std::string> encoded) mutable {
           absl::StatusOr<Response> response = Response();
           if (!encoded.ok()) {
             response = encoded.status();
           } else if (!response->ParseFromString(*std::exchange(encoded, std::string()))) {
             response = absl::InternalError("the server's response cannot be read");
           }
           done(std::move(response));
         });
  }
  /// The blocking form. REQUIRES: not on the cluster's thread
  template <typename Response, typename Request>
  absl::StatusOr<Response> Await(std::string method, const Request& request, CallOptions options) {
    absl::Notification ended;
    absl::StatusOr<Response> result;
    CallMessage<Response>(std::move(method), request, std::move(options),
                          [&](absl::StatusOr<Response> response) {
                            result = std::move(response);
                            ended.Notify();
                          });
    ended.WaitForNotification();
    return result;
  }

  /// Logs in now instead of with the first call, if there is a user. Errors: as for Call. Stop drops `done`.
  void LogIn(absl::AnyInvocable<void(const absl::Status&)> done);

  /// Opens a stream to the current member, without failover. Use and destroy the stream on the cluster's
  /// thread. `on_open` gets the stream or an error, and is dropped after Stop.
  using OnOpen = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<grpc::ClientConnection::Stream>>)>;
  void OpenStream(std::string method, grpc::ClientConnection::StreamCallbacks callbacks, OnOpen on_open);

  // For streams that survive a failover. REQUIRES: on the cluster's thread

  struct Subscriber {
    absl::AnyInvocable<void()> on_failover;  ///< the client has switched to another member
    absl::AnyInvocable<void()> on_stop;      ///< the last call; inside Subscribe, if the cluster is stopped
  };
  using SubscriberId = uint64_t;
  SubscriberId Subscribe(Subscriber subscriber);
  void Unsubscribe(SubscriberId subscriber);
  size_t subscribers() const;

  /// Delays the writes of later calls until ReleaseWrites, or until their timeout. Releasing twice is
  /// harmless.
  using HoldId = uint64_t;
  HoldId HoldWrites();
  void ReleaseWrites(HoldId hold);

  /// Handles a stream's error with a new login or a failover. Returns false if neither can help.
  bool Recover(const absl::Status& status);
  /// A stream works, so an interruption is over.
  void NoteContact();
  /// True once in a few seconds: one quiet stream checks for all that the member still serves.
  bool IsProbeDue();

  http::Loop& loop();
  Logger& logger() const;
  /// Cancels the calls in flight, without waiting for a server. Waits for a running callback, unless called
  /// from that callback.
  void Stop();

 private:
  class Impl;
  explicit Cluster(ClusterOptions options);
  const std::shared_ptr<Impl> impl_;  // shared with the calls in flight
  std::atomic<bool> stopped_{false};
};

}  // namespace kvorum::client
