#pragma once

#include "base/clock.h"
#include "base/log.h"
#include "base/metrics.h"
#include "consensus/replication/core.h"
#include "consensus/replication/shared_state.h"

namespace kvorum::replication {

/// Makes the core's state known to other threads, the log and the metrics. On the Raft thread only.
class StatePublisher {
 public:
  /// Borrows everything.
  StatePublisher(const Core* core, SharedState* state, const Clock* clock, Logger* logger,
                 metrics::Registry* metrics);

  /// The leader was `before`, and is now the one in the core's soft state. Either may be none.
  void OnLeaderChange(raft::NodeId before);
  /// Call before sending messages that reflect the new state.
  void Publish();
  /// Publishes the end of the log. Call before sending messages.
  void PublishLog();

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  void LogLeaderChange(raft::NodeId before, raft::NodeId now) const;

  const Core& core_;
  SharedState& state_;
  const Clock& clock_;
  Logger& logger_;
  metrics::Counter& leader_changes_;
};

}  // namespace kvorum::replication
