#include "node/member/metrics.h"

#include <utility>

#include "base/vital_metrics.h"
#include "fmt/format.h"
#include "store/apply/entry_view.h"

namespace kvorum::member {
namespace {

double AsDouble(const std::atomic<uint64_t>& value) {
  return static_cast<double>(value.load(std::memory_order_relaxed));
}

}  // namespace

Metrics::Metrics(metrics::Registry* registry, MemberId id, std::shared_ptr<const SharedState> state,
                 int64_t first_quota_bytes)
    : own_(registry == nullptr ? std::make_unique<metrics::Registry>() : nullptr),
      registry_(registry == nullptr ? *own_ : *registry),
      proposals_failed(registry_.NewCounter(metrics::vital::kFailedProposals,
                                            "The total number of failed proposals seen.")),
      quota_bytes(registry_.NewGauge("etcd_server_quota_backend_bytes",
                                     "Current backend storage quota size in bytes.")),
      is_learner(registry_.NewGauge("etcd_server_is_learner",
                                    "Whether or not this member is a learner. 1 if is, 0 otherwise.")),
      auth_revision(
          registry_.NewGauge("etcd_debugging_auth_revision", "The current revision of auth store.")),
      slow_apply(registry_.NewCounter("etcd_server_slow_apply_total",
                                      "The total number of slow apply requests (likely overloaded from "
                                      "slow disk).")),
      leases_expired(registry_.NewCounter("etcd_debugging_server_lease_expired_total",
                                          "The total number of expired leases.")),
      hash_duration(registry_.NewHistogram("etcd_mvcc_hash_duration_seconds",
                                           "The latency distribution of storage hash operation.", 0.01, 2,
                                           15)),
      snapshot_apply_in_progress(
          registry_.NewGauge("etcd_server_snapshot_apply_in_progress_total",
                             "1 if the server is applying the incoming snapshot. 0 if none.")),
      learner_promote_successes(registry_.NewCounter("etcd_server_learner_promote_successes",
                                                     "The total number of successful learner promotions "
                                                     "while this member is leader.")),
      learner_promote_failures(registry_.NewCounterFamily(
          "etcd_server_learner_promote_failures",
          "The total number of failed learner promotions (likely learner not ready) while this member is "
          "leader.",
          {"Reason"})),
      apply_duration_(registry_.NewHistogramFamily("etcd_server_apply_duration_seconds",
                                                   "The latency distributions of v2 apply called by backend.",
                                                   {"version", "op", "success"}, 0.0001, 2, 20)),
      cluster_version_(
          registry_.NewGaugeFamily("etcd_cluster_version",
                                   "Which version is running. 1 for 'cluster_version' label with "
                                   "current cluster version",
                                   {"cluster_version"})),
      alarms_(registry_.NewGaugeFamily("etcd_debugging_server_alarms",
                                       "Alarms for every member in cluster. 1 for 'server_id' label with "
                                       "current ID. 2 for 'alarm_type' label with type of this alarm",
                                       {"server_id", "alarm_type"})) {
  registry_.NewGaugeCallback("etcd_server_has_leader",
                             "Whether or not a leader exists. 1 is existence, 0 is not.",
                             [state] { return AsDouble(state->leader) != 0 ? 1.0 : 0.0; });
  registry_.NewGaugeCallback("etcd_server_proposals_pending",
                             "The current number of pending proposals to commit.", [state] {
                               int64_t sum = 0;
                               for (const SharedState::Count& count : state->pending_requests) {
                                 sum += count.value.load(std::memory_order_relaxed);
                               }
                               return static_cast<double>(sum);
                             });
  registry_.NewGaugeCallback("etcd_server_is_leader",
                             "Whether or not this member is a leader. 1 if is, 0 otherwise.",
                             [state] { return state->is_leader() ? 1.0 : 0.0; });
  registry_.NewGaugeCallback("etcd_server_proposals_committed_total",
                             "The total number of consensus proposals committed.",
                             [state] { return AsDouble(state->committed); });
  registry_.NewGaugeCallback("etcd_server_proposals_applied_total",
                             "The total number of consensus proposals applied.",
                             [state] { return AsDouble(state->applied); });
  registry_.NewGaugeCallback("kvorum_server_last_log_index",
                             "Index of the last entry in the member's Raft log.",
                             [state] { return AsDouble(state->last_index); });
  registry_.NewGaugeCallback("kvorum_server_last_log_term",
                             "Term of the last entry in the member's Raft log.",
                             [state] { return AsDouble(state->last_term); });
  quota_bytes.Set(first_quota_bytes);
  registry_
      .NewGaugeFamily("etcd_server_id",
                      "Server or member ID in hexadecimal format. 1 for 'server_id' "
                      "label with current ID.",
                      {"server_id"})
      .With({cluster::IdText(id.value())})
      .Set(1);
}

void Metrics::SetClusterVersion(const std::string& version) {
  const std::string label = version.substr(0, version.rfind('.'));
  if (label == version_label_) return;
  if (!version_label_.empty()) cluster_version_.With({version_label_}).Set(0);
  version_label_ = label;
  cluster_version_.With({version_label_}).Set(1);
}

void Metrics::SetAbilities(const cluster::Abilities& in_use) {
  auto& family = registry_.NewGaugeFamily("kvorum_ability_in_use",
                                          "1 while the cluster uses the capability, 0 otherwise.", {"name"});
  for (const std::string& name : cluster::KnownAbilities())
    family.With({name}).Set(in_use.contains(name) ? 1 : 0);
}

void Metrics::SetAlarms(const std::vector<apply::Alarm>& alarms) {
  const auto set = [this](const apply::Alarm& alarm, int64_t on) {
    alarms_.With({cluster::IdText(alarm.member.value()), apply::AlarmName(alarm.type)}).Set(on);
  };
  for (const apply::Alarm& alarm : std::exchange(shown_alarms_, alarms)) set(alarm, 0);
  for (const apply::Alarm& alarm : alarms) set(alarm, 1);
}

metrics::Histogram& Metrics::ApplyDuration(uint32_t kind, bool success) {
  const auto find = [&]() -> metrics::Histogram& {
    return apply_duration_.With({"v3", std::string(apply::KindName(kind)), success ? "true" : "false"});
  };
  if (kind >= apply_cache_.size()) return find();
  metrics::Histogram*& cached = apply_cache_[kind][success ? 1 : 0];
  if (cached == nullptr) cached = &find();
  return *cached;
}

void Metrics::ShowRepair(const health::Repair& repair) {
  registry()
      ->NewCounter("kvorum_server_repairs_total",
                   "Number of times that this member has resynced its data from other members.")
      .Add(repair.count);
  registry()
      ->NewGauge("kvorum_server_last_repair_timestamp_seconds",
                 "When this member last found its data corrupt, missing or stale.")
      .Set(repair.time.time_since_epoch() / std::chrono::seconds(1));
}

}  // namespace kvorum::member
