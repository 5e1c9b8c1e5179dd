#pragma once

#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "node/health/health_poller.h"
#include "store/cluster/cluster.h"

namespace kvorum::member {

/// Keeps requests of the v2 API out of the log while a member could not apply them: etcd 3.6 and later crash
/// on one. That is a member that names such a release, or one that has started and cannot be asked while the
/// cluster's version is 3.6 or later. A member that was added and has not started holds requests up only if
/// the quorum needs that member (docs/reference/v2.md). Thread-safe.
class V2Gate {
 public:
  /// Borrows both.
  V2Gate(const cluster::Cluster* cluster, health::HealthPoller* health)
      : cluster_(*cluster), health_(*health) {}

  /// FailedPrecondition, which names the member, if a request must not be proposed.
  absl::Status Check() const;
  /// Whether the member may be sent keys of the v2 API. If its release is unknown, it is asked; if it does
  /// not answer, it may. `done` runs inside the call, or on the poller's executor.
  void MayHaveKeys(MemberId id, absl::AnyInvocable<void(bool)> done);

 private:
  const cluster::Cluster& cluster_;
  health::HealthPoller& health_;

  // The verdict holds until the membership changes or a member answers.
  mutable absl::Mutex mutex_;
  mutable std::optional<std::pair<uint64_t, uint64_t>> judged_at_ ABSL_GUARDED_BY(mutex_);
  mutable absl::Status verdict_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
