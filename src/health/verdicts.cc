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
  // Liveness probes use a serializable read. They must pass, because this member could not start again.
  if (!serializable && health.local.report.integrity.is_doomed) return "DAMAGED: " + std::string(kDoomed);
  if (!serializable && health.local.report.integrity.is_disputed)
    return "DISPUTED: hash mismatch with another voter";
  return serializable || KnowsLeader(health) ? "" : "RAFT NO LEADER";
}

std::string_view WhyNotAlive(const ClusterHealth& health) {
  const Stall& stall = health.local.report.stall;
  return stall.degree == Stall::Degree::kHung ? stall.Why() : "";
}

std::string_view WhyCorrupt(const ClusterHealth& health) {
  if (health.local.report.integrity.is_doomed) return kDoomed;
  const bool corrupt = std::ranges::count(health.alarms, "CORRUPT", &Alarm::name) > 0;
  return corrupt ? "alarm activated: CORRUPT" : "";
}

std::string_view WhyNoVoter(const ClusterHealth& health) {
  if (health.local.report.awaits_vote)
    return "the cluster needs another voter, and this member has not been promoted yet";
  return health.local.serves ? "" : "not supported for learner";
}

std::string_view WhyNoLinearizableRead(const ClusterHealth& health) {
  if (!KnowsLeader(health)) return "etcdserver: no leader";
  return health.local.report.stall.Why();
}

bool MayBeNeededAsVoter(const ClusterHealth& health) {
  const MemberHealth* const self = health.Find(health.local.id);
  const Profile& own = health.local.report.profile;
  if (own.voters == 0 || own.is_replica || !health.runs_itself() || (self != nullptr && self->votes()))
    return false;
  // The leader may not yet have noticed the loss of the voter that ran at this machine's peer URLs.
  const auto is_missing = [&](const MemberHealth& one) {
    const bool is_in_doubt = one.is_outdated || (!one.answers && one.peer_urls == own.peer_urls);
    return one.votes() && (is_in_doubt || !health.IsWell(one));
  };
  const auto is_there = [&health](const MemberHealth& one) {
    return health.IsWell(one) || one.id == health.local.id;
  };
  const auto is_standby = [&](const MemberHealth& one) {
    return !one.votes() && !one.profile().is_replica && is_there(one);
  };
  const size_t wanted =
      ClusterHealth::VotersFor(health.wanted_voters == 0 ? own.voters : health.wanted_voters,
                               std::ranges::count_if(health.members, is_there));
  return std::ranges::any_of(health.members, is_missing) ||
         health.MayGrow(wanted, std::ranges::count_if(health.members, is_standby));
}

std::string WhyNoPause(const ClusterHealth& health) {
  for (const MemberHealth& one : health.members) {
    // Capabilities were introduced in the same release as the pause.
    const bool knows_it = one.answers && one.versions
                              ? !one.versions->kvorum.empty() && !one.versions->kvorum.starts_with("0.1.")
                              : !one.abilities.empty();
    if (!knows_it)
      return one.label() +
             " would ignore a pause: the member runs etcd or Kvorum 0.1, or has not started. Upgrade all "
             "members first, then pause autopilot, and only then add --join";
  }
  return "";
}

std::string_view WhyNotServing(const ClusterHealth& health) {
  if (const std::string_view stuck = health.local.report.stall.Why(); !stuck.empty()) return stuck;
  return KnowsLeader(health) || health.local.is_electing ? "" : "no leader";
}

}  // namespace kvorum::health
