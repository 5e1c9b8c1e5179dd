#include "node/health/verdicts.h"

#include <algorithm>

#include "node/health/problems.h"
#include "node/health/setting_advice.h"

namespace kvorum::health {
namespace {

constexpr std::string_view kAwaitsVote =
    "the cluster needs another voter, and this member has not been promoted yet";
constexpr std::string_view kDiffersFromEtcd = "the member's data differs from etcd's, and is being resynced";

/// The local member's serving problems. The functions below only choose among them, and word them.
class LocalProblems {
 public:
  explicit LocalProblems(const ClusterHealth& health)
      : stall_(health.local.report.stall), problems_(FindServingProblems(health.local.report, "")) {}
  bool Has(Code code) const { return Contains(problems_, code); }
  std::string_view WhyHung() const { return Has(Code::kMemberHung) ? stall_.Why() : ""; }
  std::string_view WhyStalled() const { return Has(Code::kMemberStalled) ? stall_.Why() : WhyHung(); }

 private:
  const Stall stall_;
  const std::vector<Problem> problems_;
};

}  // namespace

std::string WhyUnhealthy(const ClusterHealth& health, const std::set<std::string>& excluded_alarms,
                         bool serializable) {
  for (const Alarm& alarm : health.alarms) {
    if (!excluded_alarms.contains(alarm.name)) return "ALARM " + alarm.name;
  }
  const LocalProblems own(health);
  const std::string_view stuck = serializable ? own.WhyHung() : own.WhyStalled();
  if (!stuck.empty()) return "STALLED: " + std::string(stuck);
  // Liveness probes use a serializable read. They must pass, because a corrupt member could not start again.
  if (serializable) return "";
  if (own.Has(Code::kMemberCorrupt)) return "DAMAGED: " + std::string(kUnrepairableMessage);
  if (own.Has(Code::kHashMismatch)) return "DISPUTED: hash mismatch with another voter";
  if (own.Has(Code::kDiffersFromEtcd)) return "DISPUTED: " + std::string(kDiffersFromEtcd);
  return own.Has(Code::kNoLeader) ? "RAFT NO LEADER" : "";
}

std::string_view WhyNotAlive(const ClusterHealth& health) { return LocalProblems(health).WhyHung(); }

std::string_view WhyCorrupt(const ClusterHealth& health) {
  if (LocalProblems(health).Has(Code::kMemberCorrupt)) return kUnrepairableMessage;
  if (LocalProblems(health).Has(Code::kDiffersFromEtcd)) return kDiffersFromEtcd;
  const bool corrupt = std::ranges::contains(health.alarms, "CORRUPT", &Alarm::name);
  return corrupt ? "alarm activated: CORRUPT" : "";
}

std::string_view WhyNoVoter(const ClusterHealth& health) {
  if (LocalProblems(health).Has(Code::kMemberNotVoting)) return kAwaitsVote;
  return health.local.serves ? "" : "not supported for learner";
}

std::string_view WhyNoLinearizableRead(const ClusterHealth& health) {
  const LocalProblems own(health);
  return own.Has(Code::kNoLeader) ? "etcdserver: no leader" : own.WhyStalled();
}

std::string WhyNoHealthyEndpoint(const ClusterHealth& health) {
  const LocalProblems own(health);
  if (own.Has(Code::kMemberCorrupt))
    return "kvorum: the member is damaged: " + std::string(kUnrepairableMessage);
  if (own.Has(Code::kHashMismatch)) return "kvorum: the member is disputed: hash mismatch with another voter";
  if (own.Has(Code::kDiffersFromEtcd))
    return "kvorum: the member is disputed: " + std::string(kDiffersFromEtcd);
  if (const std::string_view why = own.WhyStalled(); !why.empty())
    return "kvorum: the member is stalled: " + std::string(why);
  return own.Has(Code::kMemberNotVoting) ? "kvorum: the member is not ready: " + std::string(kAwaitsVote)
                                         : "";
}

bool MayBeNeededAsVoter(const ClusterHealth& health) {
  const MemberHealth* const self = health.Find(health.local.id);
  const Profile& own = health.local.report.profile;
  if (own.voters == 0 || own.is_replica || !health.runs_itself() || (self != nullptr && self->votes()))
    return false;
  // The leader may not yet have noticed the loss of the voter that ran at this machine's peer URLs.
  const auto is_missing = [&](const MemberHealth& member) {
    const bool is_in_doubt = member.is_outdated || (!member.answers && member.peer_urls == own.peer_urls);
    return member.votes() && (is_in_doubt || !health.IsHealthy(member));
  };
  const auto is_available = [&health](const MemberHealth& member) {
    return health.IsHealthy(member) || member.id == health.local.id;
  };
  const auto is_standby = [&](const MemberHealth& member) {
    return !member.votes() && !member.profile().is_replica && is_available(member);
  };
  const size_t wanted =
      ClusterHealth::VotersFor(health.wanted_voters() == 0 ? own.voters : health.wanted_voters(),
                               std::ranges::count_if(health.members, is_available));
  return std::ranges::any_of(health.members, is_missing) ||
         health.MayGrow(wanted, std::ranges::count_if(health.members, is_standby));
}

std::string WhyNoPause(const ClusterHealth& health) {
  for (const MemberHealth& member : health.members) {
    const bool supports_pause =
        member.answers && member.versions ? !member.versions->kvorum.empty() : !member.abilities.empty();
    if (!supports_pause)
      return member.label() +
             " would ignore a pause: the member runs etcd, or has not started. Upgrade all "
             "members first, then pause autopilot, and only then add " +
             SettingFor(health, "join");
  }
  return "";
}

std::string_view WhyNotServing(const ClusterHealth& health) {
  const LocalProblems own(health);
  if (own.Has(Code::kDiffersFromEtcd)) return kDiffersFromEtcd;
  return own.Has(Code::kNoLeader) && !health.local.is_electing && own.WhyStalled().empty() ? "no leader"
                                                                                           : own.WhyStalled();
}

}  // namespace kvorum::health
