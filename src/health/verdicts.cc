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
  const std::string_view stuck = serializable ? WhyNotAlive(health) : health.local.report.stall.Why();
  if (!stuck.empty()) return "STALLED: " + std::string(stuck);
  return serializable || KnowsLeader(health) ? "" : "RAFT NO LEADER";
}

std::string_view WhyNotAlive(const ClusterHealth& health) {
  const Stall& stall = health.local.report.stall;
  return stall.degree == Stall::Degree::kHung ? stall.Why() : "";
}

std::string_view WhyCorrupt(const ClusterHealth& health) {
  const bool corrupt = std::ranges::count(health.alarms, "CORRUPT", &Alarm::name) > 0;
  return corrupt ? "alarm activated: CORRUPT" : "";
}

std::string_view WhyNoVoter(const ClusterHealth& health) {
  return health.local.serves ? "" : "not supported for learner";
}

std::string_view WhyNoLinearizableRead(const ClusterHealth& health) {
  if (!KnowsLeader(health)) return "etcdserver: no leader";
  return health.local.report.stall.Why();
}

std::string_view WhyNotServing(const ClusterHealth& health) {
  if (const std::string_view stuck = health.local.report.stall.Why(); !stuck.empty()) return stuck;
  return KnowsLeader(health) || health.local.is_electing ? "" : "no leader";
}

}  // namespace kvorum::health
