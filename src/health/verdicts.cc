#include "health/verdicts.h"

#include <algorithm>

namespace kvorum::health {
namespace {

bool KnowsLeader(const ClusterHealth& health) { return health.local.report.leader != MemberId(0); }

}  // namespace

std::string WhyUnhealthy(const ClusterHealth& health, const std::set<std::string>& excluded_alarms,
                         bool serializable) {
  for (const Alarm& alarm : health.alarms) {
    if (!excluded_alarms.contains(alarm.name)) return "ALARM " + alarm.name;
  }
  return serializable || KnowsLeader(health) ? "" : "RAFT NO LEADER";
}

std::string_view WhyCorrupt(const ClusterHealth& health) {
  const bool corrupt = std::ranges::count(health.alarms, "CORRUPT", &Alarm::name) > 0;
  return corrupt ? "alarm activated: CORRUPT" : "";
}

std::string_view WhyNoVoter(const ClusterHealth& health) {
  return health.local.role == cluster::Role::kVoter ? "" : "not supported for learner";
}

std::string_view WhyNoLinearizableRead(const ClusterHealth& health) {
  if (!KnowsLeader(health)) return "etcdserver: no leader";
  return health.local.report.disk_stalled ? "a disk write is stuck" : "";
}

std::string_view WhyNotServing(const ClusterHealth& health) {
  if (health.local.report.disk_stalled) return "the disk is stuck";
  return KnowsLeader(health) || health.local.is_electing ? "" : "no leader";
}

}  // namespace kvorum::health
