#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "api/client/cluster.h"

namespace kvorum::client {

/// The stream of a watch or of lease renewals. After a transient error, the stream is reopened with a new
/// login or on another member. On the cluster's thread only. Shared with pending callbacks.
class ReopenedStream : public std::enable_shared_from_this<ReopenedStream> {
 public:
  struct Callbacks {
    /// Returns the first message for a new stream. Messages on earlier streams may have been lost.
    absl::AnyInvocable<std::string()> on_open;
    absl::AnyInvocable<void(std::string_view message)> on_message;
    /// The last call: an error that every member would give, or Cancelled if the client is closed.
    absl::AnyInvocable<void(const absl::Status& status)> on_end;
  };
  ReopenedStream(std::shared_ptr<Cluster> cluster, std::string method, Callbacks callbacks)
      : cluster_(std::move(cluster)), method_(std::move(method)), callbacks_(std::move(callbacks)) {}

  void Begin();
  /// Drops the message while no stream is open.
  void Send(std::string_view message);
  /// Goes on as if the stream had ended with this error.
  void Break(const absl::Status& status);
  void Reopen();
  /// No callback runs afterwards.
  void End();

 private:
  void Open();
  void OnOpen(uint64_t attempt, absl::StatusOr<std::unique_ptr<grpc::ClientConnection::Stream>> stream);
  void OnMessage(uint64_t attempt, std::string_view message);
  void Drop();
  void Fail(const absl::Status& status);

  const std::shared_ptr<Cluster> cluster_;
  const std::string method_;
  Callbacks callbacks_;
  bool ended_ = false;
  uint64_t attempt_ = 0;  // callbacks of earlier attempts are ignored
  MonotonicTime opened_{};
  std::chrono::nanoseconds backoff_{0};
  Cluster::SubscriberId subscriber_ = 0;
  std::unique_ptr<grpc::ClientConnection::Stream> stream_;
};

}  // namespace kvorum::client
