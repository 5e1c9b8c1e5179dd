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
#include "grpc/client.h"
#include "http/io/loop.h"
#include "http/tls/tls.h"

namespace kvorum::client {

struct ClusterOptions {
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};  ///< as grpc::ChannelOptions'
  std::shared_ptr<const http::TlsContext> tls;              ///< null: for https:// the system's authorities
  std::string user;                                         ///< logs in where it is given
  std::string password;
  std::string token;  ///< shown as it is, in place of a login
  std::chrono::nanoseconds dial_timeout = std::chrono::seconds(5);
  std::chrono::nanoseconds keepalive_time = std::chrono::seconds(10);
  std::chrono::nanoseconds keepalive_timeout = std::chrono::seconds(6);
  size_t max_receive_bytes = INT32_MAX;
  size_t max_send_bytes = size_t{2} << 20;
  Logger* logger = &NullLogger();  ///< borrowed
  /// See ClientOptions; may be null.
  std::function<void(const absl::Status& why)> on_interruption;
};

/// Whether a request is sent again after an error by which the server may have got it.
enum class Repeat : uint8_t {
  kYes,            ///< of what changes nothing
  kNo,             ///< it is then sent again only where it was certainly not taken
  kUntilAnswered,  ///< however long the cluster is away; the timeout is that of each try
};

struct CallOptions {
  std::chrono::nanoseconds timeout = std::chrono::nanoseconds::max();
  Repeat repeat = Repeat::kYes;
  size_t max_response_bytes = SIZE_MAX;  ///< a longer response is not read: IsTooLong
  /// Asked before each further try; false ends the call with its last error. May be null.
  std::function<bool()> is_wanted = nullptr;
};

bool IsTooLong(const absl::Status& status);
/// Whether the member has refused a request for its token, before it did anything.
bool IsForLogin(const absl::Status& status);

/// Whether a request that ended with this error may have been carried out, or may be yet.
bool MayHaveHappened(const absl::Status& status);

/// Whether this thread is some cluster's.
bool RunsCallbacks();

/// Calls to a cluster by encoded messages, with everything that any client of one needs: a login that renews
/// itself, another member where one is of no use, and repetitions of what may be repeated. It has one thread,
/// on which all callbacks run; they must return at once. Thread-safe.
class Cluster : public std::enable_shared_from_this<Cluster> {
 public:
  static std::shared_ptr<Cluster> Create(ClusterOptions options);
  /// As Stop.
  ~Cluster();

  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string> response)>;
  /// Errors are the server's, or DeadlineExceeded, Unavailable, Cancelled after Stop. MayHaveHappened says
  /// what a request that is not repeated may have done all the same. `done` runs once, never inside the call.
  void Call(std::string method, std::string request, CallOptions options, Done done);
  /// The same with messages: `done` takes an absl::StatusOr<Response>.
  template <typename Response, typename Request, typename Then>  // NOLINTNEXTLINE(*-value-param): they move
  void Ask(std::string method, const Request& request, CallOptions options, Then done) {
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
  /// The same for a thread that waits. REQUIRES: it is not this cluster's
  template <typename Response, typename Request>
  absl::StatusOr<Response> Await(std::string method, const Request& request, CallOptions options) {
    absl::Notification ended;
    absl::StatusOr<Response> result;
    Ask<Response>(std::move(method), request, std::move(options), [&](absl::StatusOr<Response> response) {
      result = std::move(response);
      ended.Notify();
    });
    ended.WaitForNotification();
    return result;
  }

  /// Logs in now, where a user is given, and not with the first call. Errors as Call's; dropped by Stop.
  void LogIn(absl::AnyInvocable<void(const absl::Status&)> done);

  /// A stream to one member, which ends with it; whoever needs it opens another. The callbacks come on this
  /// thread, on which the stream has to be used and destroyed. `on_open` gets it, or why there is none; after
  /// Stop it is dropped.
  using OnOpen = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<grpc::ClientConnection::Stream>>)>;
  void OpenStream(std::string method, grpc::ClientConnection::StreamCallbacks callbacks, OnOpen on_open);

  // For streams that outlive members. All of these on the cluster's thread.

  struct Follower {
    absl::AnyInvocable<void()> on_move;  ///< the client has left its member for another
    absl::AnyInvocable<void()> on_stop;  ///< the last call; inside Follow, if the cluster is stopped
  };
  using FollowerId = uint64_t;
  FollowerId Follow(Follower follower);
  void Unfollow(FollowerId follower);
  size_t followers() const;

  /// Does what may help after a stream's error: another login, or another member. False if nothing does.
  bool Recover(const absl::Status& status);
  /// A stream works, so an interruption is over.
  void NoteContact();
  /// True once in a few seconds: one quiet stream checks for all that the member still serves.
  bool IsProbeDue();

  http::Loop& loop();
  Logger& logger() const;
  /// Ends what is under way with Cancelled, without waiting for any server. Waits for a callback that runs,
  /// but where it is called by one.
  void Stop();

 private:
  class Impl;
  explicit Cluster(ClusterOptions options);
  const std::shared_ptr<Impl> impl_;  // shared with what is under way
  std::atomic<bool> stopped_{false};
};

}  // namespace kvorum::client
