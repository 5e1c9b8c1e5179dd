#pragma once

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/metrics.h"
#include "node/health/cluster_health.h"
#include "node/member/shared_state.h"
#include "store/apply/alarm_store.h"
#include "store/cluster/cluster.h"

namespace kvorum::member {

/// A member's own metrics (docs/internals/etcd/metrics.md, "Server"). Where no registry is given they are
/// counted for nobody.
class Metrics {
 public:
  Metrics(metrics::Registry* registry, MemberId id, std::shared_ptr<const SharedState> state,
          int64_t first_quota_bytes);

  void ShowRepair(const health::Repair& repair);
  metrics::Registry* registry() { return &registry_; }
  void SetClusterVersion(const std::string& version);
  void SetAbilities(const cluster::Abilities& in_use);
  void SetAlarms(const std::vector<apply::Alarm>& alarms);
  void SetLearner(bool learner) { is_learner.Set(learner ? 1 : 0); }
  metrics::Histogram& ApplyDuration(uint32_t kind, bool success);

 private:
  std::unique_ptr<metrics::Registry> own_;  // where none is given
  metrics::Registry& registry_;             // shares the state with the member, which it outlives

 public:
  metrics::Counter& proposals_failed;
  metrics::Gauge& quota_bytes;
  metrics::Gauge& is_learner;
  metrics::Gauge& auth_revision;
  metrics::Counter& slow_apply;
  metrics::Counter& leases_expired;
  metrics::Histogram& hash_duration;
  metrics::Gauge& snapshot_apply_in_progress;
  metrics::Counter& learner_promote_successes;
  metrics::Family<metrics::Counter>& learner_promote_failures;

 private:
  metrics::Family<metrics::Histogram>& apply_duration_;
  metrics::Family<metrics::Gauge>& cluster_version_;
  metrics::Family<metrics::Gauge>& alarms_;
  std::string version_label_;
  std::vector<apply::Alarm> shown_alarms_;
  /// By request kind up to 11 and by success: the hot ones, looked up once.
  std::array<std::array<metrics::Histogram*, 2>, 12> apply_cache_{};
};

}  // namespace kvorum::member
