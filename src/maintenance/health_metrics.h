#pragma once

#include "base/metrics.h"
#include "health/cluster_health.h"

namespace kvorum::maintenance {

/// Exports this member's view of the cluster as metrics, for alerts.
class HealthMetrics {
 public:
  explicit HealthMetrics(metrics::Registry& registry)
      : tolerance_(registry.NewGauge("kvorum_cluster_failure_tolerance",
                                     "Number of further voter failures that the cluster tolerates; -1 unless "
                                     "this member sees a working cluster.")),
        voters_(registry.NewGauge("kvorum_cluster_voters", "Number of voting members.")),
        paused_(registry.NewGauge("kvorum_cluster_paused", "Whether autopilot is paused.")),
        conflicts_(registry.NewGauge("kvorum_history_conflicts",
                                     "Number of machines whose history conflicts with this member's.")),
        free_disk_(
            registry.NewGauge("kvorum_disk_free_bytes", "Free space on the disk of the data directory.")),
        needed_disk_(registry.NewGauge("kvorum_disk_needed_bytes",
                                       "Free space that the disk of the data directory should have.")) {
    tolerance_.Set(-1);
  }

  void Update(const health::ClusterHealth& health) {
    tolerance_.Set(health.service() == health::ClusterHealth::Service::kWorks ? health.FailureTolerance()
                                                                              : -1);
    voters_.Set(static_cast<int64_t>(health.voters()));
    paused_.Set(health.is_paused ? 1 : 0);
    const health::Report& own = health.local.report;
    conflicts_.Set(std::ssize(own.conflicts));
    if (!own.free_disk_bytes) return;
    free_disk_.Set(*own.free_disk_bytes);
    needed_disk_.Set(own.needed_disk_bytes());
  }

 private:
  metrics::Gauge& tolerance_;
  metrics::Gauge& voters_;
  metrics::Gauge& paused_;
  metrics::Gauge& conflicts_;
  metrics::Gauge& free_disk_;
  metrics::Gauge& needed_disk_;
};

}  // namespace kvorum::maintenance
