#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "api/client/cluster.h"

namespace kvorum::client {

/// Notifies the owner once, on the cluster's thread, that a lease or lock is lost. Shared with the objects
/// that detect the loss. Thread-safe, except for Report.
class Loss : public std::enable_shared_from_this<Loss> {
 public:
  explicit Loss(std::shared_ptr<Cluster> cluster) : cluster_(std::move(cluster)) {}

  bool has_happened() const { return has_happened_; }

  /// Replaces any earlier callback. `lost` also runs if the loss has already happened.
  void OnLost(absl::AnyInvocable<void()> lost) {
    cluster_->loop().Post([self = shared_from_this(), lost = std::move(lost)]() mutable {
      self->on_lost_ = std::move(lost);
      if (self->has_happened_) self->Report();
    });
  }
  /// Suppresses the callback.
  void Dismiss() { is_dismissed_ = true; }

  /// On the cluster's thread.
  void Report() {
    has_happened_ = true;
    if (on_lost_ && !is_dismissed_) std::exchange(on_lost_, nullptr)();
  }

 private:
  const std::shared_ptr<Cluster> cluster_;
  std::atomic<bool> has_happened_{false};
  std::atomic<bool> is_dismissed_{false};
  absl::AnyInvocable<void()> on_lost_;
};

}  // namespace kvorum::client
