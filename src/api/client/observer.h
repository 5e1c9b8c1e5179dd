#pragma once

#include <atomic>
#include <chrono>
#include <memory>

#include "api/client/watcher.h"

namespace kvorum::client {

/// Reads a range, and reads again after each change. Needs no history, and so survives compactions and
/// restores. Callbacks run on the cluster's thread. Shared with pending callbacks.
class Observer : public std::enable_shared_from_this<Observer> {
 public:
  struct Callbacks {
    /// An error is the last call.
    absl::AnyInvocable<void(const absl::StatusOr<etcdserverpb::RangeResponse>& state)> on_state;
    /// For each change that is seen; several may lead to one state. May be null.
    absl::AnyInvocable<void(const etcdserverpb::ResponseHeader& header, const mvccpb::Event& event)> on_event;
  };
  /// `timeout` applies to each attempt to read.
  Observer(std::shared_ptr<Cluster> cluster, etcdserverpb::RangeRequest request,
           std::chrono::nanoseconds timeout, Callbacks callbacks)
      : cluster_(std::move(cluster)),
        request_(std::move(request)),
        timeout_(timeout),
        callbacks_(std::move(callbacks)) {}

  /// Both are thread-safe. No callback starts after End.
  void Begin();
  void End();

 private:
  void Read();
  void OnState(const absl::StatusOr<etcdserverpb::RangeResponse>& state);
  void WatchFrom(int64_t revision);
  void OnWatchEnd(const absl::Status& status);

  const std::shared_ptr<Cluster> cluster_;
  const etcdserverpb::RangeRequest request_;
  const std::chrono::nanoseconds timeout_;
  Callbacks callbacks_;
  std::atomic<bool> ended_{false};
  bool is_reading_ = false;
  bool is_stale_ = false;  // a key has changed since the read began
  std::shared_ptr<Watcher> watcher_;
};

}  // namespace kvorum::client
