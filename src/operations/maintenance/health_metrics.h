#pragma once

#include <algorithm>
#include <map>

#include "base/metrics.h"
#include "base/vital_metrics.h"
#include "node/health/problems.h"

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
        free_disk_(registry.NewGauge(metrics::vital::kFreeDiskBytes,
                                     "Free space on the disk of the data directory.")),
        needed_disk_(registry.NewGauge("kvorum_disk_needed_bytes",
                                       "Free space that the disk of the data directory should have.")) {
    tolerance_.Set(-1);
    metrics::Family<metrics::Gauge>& family = registry.NewGaugeFamily(
        "kvorum_problem_severity",
        "How severe a problem of this member or its cluster is: 0 absent, 1 note, 2 warning, 3 critical.",
        {"code"});
    for (const health::CodeRow& row : health::kCodes) {
      if (row.finder == health::Finder::kMembers) problems_[row.code] = &family.With({std::string(row.name)});
    }
  }

  void Update(const health::ClusterHealth& health) {
    tolerance_.Set(health.service() == health::ClusterHealth::Service::kAvailable ? health.FailureTolerance()
                                                                                  : -1);
    voters_.Set(static_cast<int64_t>(health.voters()));
    paused_.Set(health.is_paused() ? 1 : 0);
    const health::Report& own = health.local.report;
    conflicts_.Set(std::ssize(own.conflicts));
    std::map<health::Code, int64_t> severities;
    for (const health::Problem& problem : health::FindProblems(health)) {
      // Each member exports its own problems if it can, so that an alert names the right instance.
      const bool is_of_another = problem.member != health.local.id && health.Find(problem.member) != nullptr;
      if (is_of_another && problem.code != health::Code::kMemberUnreachable) continue;
      int64_t& severity = severities[problem.code];
      severity = std::max(severity, static_cast<int64_t>(problem.severity));
    }
    for (const auto& [code, gauge] : problems_) gauge->Set(severities[code]);
    if (!own.disks.free_bytes) return;
    free_disk_.Set(*own.disks.free_bytes);
    needed_disk_.Set(own.needed_disk_bytes());
  }

 private:
  metrics::Gauge& tolerance_;
  metrics::Gauge& voters_;
  metrics::Gauge& paused_;
  metrics::Gauge& conflicts_;
  metrics::Gauge& free_disk_;
  metrics::Gauge& needed_disk_;
  std::map<health::Code, metrics::Gauge*> problems_;
};

}  // namespace kvorum::maintenance
