#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/client/cluster.h"
#include "api/client/pages.h"
#include "cmd/cli/settings.h"
#include "google/protobuf/message_lite.h"

namespace kvorum::cli {

/// How long a request may take.
enum class TimeLimit : uint8_t {
  kCommandTimeout,  ///< --command-timeout
  kNoTimeout,       ///< as long as the member takes
  kRetryForever,    ///< even a write is retried until the cluster responds
};

/// Blocking calls to a cluster or to one member. Errors come from ExitWith, use etcdctl's wording, and name
/// the endpoints after a timeout. Lasting retries are reported on standard error.
class Connection {
 public:
  /// Logs in with the first call.
  explicit Connection(Settings settings);
  /// Logs in if there is a user. Errors: kExitBadConnection.
  static absl::StatusOr<std::unique_ptr<Connection>> Open(const Settings& settings);
  /// The same to one member.
  static absl::StatusOr<std::unique_ptr<Connection>> OpenTo(Settings settings, std::string endpoint);

  /// An idempotent call, which is retried on another member after a failure.
  template <typename Response>
  absl::StatusOr<Response> Read(std::string method, const google::protobuf::MessageLite& request,
                                TimeLimit time_limit = TimeLimit::kCommandTimeout) {
    return Call<Response>(std::move(method), request, OptionsFor(time_limit, client::Retry::kYes));
  }
  template <typename Response>
  absl::StatusOr<Response> Write(std::string method, const google::protobuf::MessageLite& request,
                                 TimeLimit time_limit = TimeLimit::kCommandTimeout) {
    return Call<Response>(std::move(method), request, OptionsFor(time_limit, client::Retry::kNo));
  }
  /// Unlike Read and Write, returns the original error, for callers that check the code.
  template <typename Response>
  absl::StatusOr<Response> CallRaw(const char* method, const google::protobuf::MessageLite& request,
                                   client::Retry retry) {
    return cluster_->Await<Response>(method, request, OptionsFor(TimeLimit::kCommandTimeout, retry));
  }
  /// A server-streaming call, without retries. `on_message` runs on the connection's thread.
  absl::Status ReadStream(std::string method, std::string request,
                          std::optional<std::chrono::nanoseconds> timeout,
                          absl::FunctionRef<void(std::string_view)> on_message);
  absl::StatusOr<etcdserverpb::StatusResponse> ReadStatus();
  absl::StatusOr<etcdserverpb::MemberListResponse> ListMembers();
  absl::StatusOr<etcdserverpb::AlarmResponse> ListAlarms();
  /// Reads a range at one revision. The connection must outlive the reader.
  client::PairReader ReadPairs(etcdserverpb::RangeRequest range,
                               TimeLimit time_limit = TimeLimit::kCommandTimeout);

  client::CallOptions OptionsFor(TimeLimit time_limit, client::Retry retry) const;

  /// Converts a call's error into a message and advice for the user.
  absl::Status Explain(const absl::Status& status) const;

  const std::shared_ptr<client::Cluster>& cluster() const { return cluster_; }
  const Settings& settings() const { return settings_; }

 private:
  template <typename Response>
  absl::StatusOr<Response> Call(std::string method, const google::protobuf::MessageLite& request,
                                client::CallOptions options) {
    absl::StatusOr<Response> response =
        cluster_->Await<Response>(std::move(method), request, std::move(options));
    if (!response.ok()) response = Explain(response.status());
    return response;
  }

  const Settings settings_;
  const std::shared_ptr<client::Cluster> cluster_;
};

}  // namespace kvorum::cli
