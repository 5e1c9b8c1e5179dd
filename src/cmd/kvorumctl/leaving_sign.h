#pragma once

#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "http/io/listener.h"

namespace kvorum::ctl {

/// Tells the other pods that this one is about to stop: it is a port that listens. Each raises its own before
/// it looks at those of the others, so of two that want to stop, at least one sees the other.
class LeavingSign {
 public:
  /// Until it is destroyed.
  static absl::StatusOr<LeavingSign> Raise();
  /// True unless the pod at this IP address says no.
  static bool MayBeRaisedAt(const std::string& address);

  /// Hands it to a process that ends with the container. REQUIRES: this one has no other thread
  absl::Status Keep() const;

 private:
  explicit LeavingSign(http::Listener listener) : listener_(std::move(listener)) {}

  http::Listener listener_;
};

}  // namespace kvorum::ctl
