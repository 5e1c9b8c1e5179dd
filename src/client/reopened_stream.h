#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "client/cluster.h"

namespace kvorum::client {

/// A stream that is opened again, with a new login or on another member, for as long as that may help: what a
/// watch and a kept lease stand on. On the cluster's thread only. Shared with the callbacks under way.
class ReopenedStream : public std::enable_shared_from_this<ReopenedStream> {
 public:
  struct Callbacks {
    /// There is a stream: gives its first message. What went over earlier ones may have been lost.
    absl::AnyInvocable<std::string()> on_open;
    absl::AnyInvocable<void(std::string_view message)> on_message;
    /// The last call: an error that every member would give, or Cancelled if the client is closed.
    absl::AnyInvocable<void(const absl::Status& status)> on_end;
  };
  ReopenedStream(std::shared_ptr<Cluster> cluster, std::string method, Callbacks callbacks)
      : cluster_(std::move(cluster)), method_(std::move(method)), callbacks_(std::move(callbacks)) {}

  void Begin();
  /// Nothing where there is no stream just now.
  void Send(std::string_view message);
  /// Goes on as if the stream had ended with this error.
  void Break(const absl::Status& status);
  /// Begins with a new stream.
  void Reopen();
  /// No callback comes any more.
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
  uint64_t attempt_ = 0;  // what belongs to an earlier one says nothing
  MonotonicTime opened_{};
  std::chrono::nanoseconds pause_{0};
  Cluster::FollowerId follower_ = 0;
  std::unique_ptr<grpc::ClientConnection::Stream> stream_;
};

}  // namespace kvorum::client
