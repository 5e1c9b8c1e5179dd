#pragma once

#include <atomic>
#include <chrono>
#include <memory>

#include "client/watcher.h"

namespace kvorum::client {

/// Reads some keys, and again whenever they have changed. It needs no history, so it also outlives
/// compactions and restores. Callbacks run on the cluster's thread. Shared with the callbacks under way.
class Observer : public std::enable_shared_from_this<Observer> {
 public:
  struct Callbacks {
    /// An error is the last call.
    absl::AnyInvocable<void(const absl::StatusOr<etcdserverpb::RangeResponse>& state)> on_state;
    /// For each change that is seen; several may lead to one state. May be null.
    absl::AnyInvocable<void(const etcdserverpb::ResponseHeader& header, const mvccpb::Event& event)> on_event;
  };
  /// `timeout` is that of one try to read.
  Observer(std::shared_ptr<Cluster> cluster, etcdserverpb::RangeRequest request,
           std::chrono::nanoseconds timeout, Callbacks callbacks)
      : cluster_(std::move(cluster)),
        request_(std::move(request)),
        timeout_(timeout),
        callbacks_(std::move(callbacks)) {}

  /// Both on any thread. After End no callback comes, but for one that runs.
  void Begin();
  void End();

 private:
  void Look();
  void OnState(const absl::StatusOr<etcdserverpb::RangeResponse>& state);
  void WatchFrom(int64_t revision);
  void OnWatchEnd(const absl::Status& status);

  const std::shared_ptr<Cluster> cluster_;
  const etcdserverpb::RangeRequest request_;
  const std::chrono::nanoseconds timeout_;
  Callbacks callbacks_;
  std::atomic<bool> ended_{false};
  bool is_looking_ = false;
  bool is_stale_ = false;  // something has changed since the look began
  std::shared_ptr<Watcher> watcher_;
};

}  // namespace kvorum::client
