#include "node/health/summary.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <tuple>
#include <vector>

#include "base/manual.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace kvorum::health {
namespace {

using Service = ClusterHealth::Service;

std::vector<std::string> Activities(const ClusterHealth& health) {
  std::vector<std::string> activities;
  std::set<std::string> alarms;
  for (const Alarm& alarm : health.alarms) {
    if (alarms.insert(alarm.name).second)
      activities.push_back(fmt::format("the {} alarm is active", alarm.name));
  }
  if (health.is_paused()) activities.emplace_back("autopilot is paused");
  if (const MemberHealth* const leader = health.leader(); leader->report)
    activities.append_range(leader->report->activities);
  if (!activities.empty() || !health.runs_itself()) return activities;
  // A new leader may not have examined the members yet, so no activity does not prove that it is idle.
  const auto is_settled = [&health](const MemberHealth& member) {
    return StateOf(health, member) == MemberState::kHealthy && !(member.report && member.report->awaits_vote);
  };
  activities.emplace_back(std::ranges::all_of(health.members, is_settled)
                              ? "autopilot is on and has nothing to do"
                              : "autopilot is on");
  return activities;
}

std::string DescribeService(const ClusterHealth& health) {
  const Service service = health.service();
  if (service == Service::kNoLeader) return "The cluster has no leader.";
  if (service != Service::kAvailable) {
    std::string text = fmt::format("The cluster {}. {}", DescribeOutage(health), AdviceOn(service));
    for (const MemberHealth& member : health.members) {
      if (member.report && member.report->log && !member.report->log->is_refilling)
        text += fmt::format(" {}.", DescribeLogEnd(member.label(), *member.report->log));
    }
    return text;
  }
  const std::vector<std::string> activities = Activities(health);
  return fmt::format("The cluster {}{}{}.", DescribeTolerance(health.FailureTolerance()),
                     activities.empty() ? "" : "; ", fmt::join(activities, "; "));
}

}  // namespace

MemberState StateOf(const ClusterHealth& health, const MemberHealth& member) {
  const Report* const report = member.report ? &*member.report : nullptr;
  const bool is_heard = member.progress && member.progress->is_heard;
  if (!member.answers && !is_heard)
    return member.is_waiting ? MemberState::kWaiting : MemberState::kUnreachable;
  if (report != nullptr && !report->stall.Why().empty()) return MemberState::kStalled;
  if (report != nullptr && report->integrity.is_doomed) return MemberState::kCorrupt;
  if (report != nullptr && report->is_stalled_or_resyncing()) return MemberState::kResyncing;
  if (report != nullptr && report->is_starting) return MemberState::kCatchingUp;
  if (health.IsHealthy(member)) return MemberState::kHealthy;
  return is_heard ? MemberState::kLagging : MemberState::kPartitioned;
}

std::string_view NameOf(MemberState state) {
  switch (state) {
    case MemberState::kHealthy:
      return "well";
    case MemberState::kCatchingUp:
      return "catching up";
    case MemberState::kLagging:
      return "behind";
    case MemberState::kPartitioned:
      return "cut off";
    case MemberState::kStalled:
      return "stalled";
    case MemberState::kCorrupt:
      return "damaged";
    case MemberState::kResyncing:
      return "being repaired";
    case MemberState::kWaiting:
      return "waiting";
    case MemberState::kUnreachable:
      return "silent";
  }
  return "";
}

std::string_view Describe(MemberState state) {
  switch (state) {
    case MemberState::kHealthy:
      return "healthy";
    case MemberState::kCatchingUp:
      return "catching up";
    case MemberState::kLagging:
      return "lagging";
    case MemberState::kPartitioned:
      return "partitioned";
    case MemberState::kStalled:
      return "stalled";
    case MemberState::kCorrupt:
      return "corrupt";
    case MemberState::kResyncing:
      return "resyncing";
    case MemberState::kWaiting:
      return "waiting";
    case MemberState::kUnreachable:
      return "unreachable";
  }
  return "";
}

std::string DetailOf(const ClusterHealth& health, const MemberHealth& member) {
  const MemberState state = StateOf(health, member);
  if (!member.has_started() && state == MemberState::kUnreachable)
    return "the member was added but never started";
  if (state == MemberState::kUnreachable || state == MemberState::kWaiting) return member.error;
  if (state == MemberState::kStalled) return std::string(member.report->stall.Why());
  if (state == MemberState::kCorrupt) return std::string(kUnrepairableMessage);
  if (member.report && member.report->integrity.differs_from_etcd()) return "the data differs from etcd's";
  if (state == MemberState::kResyncing) return member.report->repair.reason;
  if (state == MemberState::kPartitioned) return "the member responds, but Raft messages do not get through";
  if (state == MemberState::kLagging)
    return fmt::format("the member lacks Raft log entries that are {} s old",
                       member.progress->behind_for / std::chrono::seconds(1));
  for (const MemberHealth& other : health.members) {
    if (member.IsPartitionedFrom(other)) return "cannot reach " + other.label();
  }
  if (member.report && member.report->integrity.differs_from_voter) return "hash mismatch with a voter";
  if (member.report && member.report->integrity.has_hash_mismatch) {
    return member.report->integrity.is_copy
               ? "hash mismatch with another voter; this member's data is an unconfirmed copy"
               : "hash mismatch with another voter";
  }
  if (member.report && member.report->awaits_vote) return "not ready until promoted to voter";
  return member.report && member.report->integrity.etcd >= EtcdCheck::kUnconfirmed ? "unconfirmed" : "";
}

std::string LabelIn(const ClusterHealth& health, const MemberHealth& member) {
  const bool is_shared =
      member.has_started() && std::ranges::count(health.members, member.name, &MemberHealth::name) > 1;
  return is_shared ? fmt::format("{} ({:x})", member.name, member.id.value()) : member.label();
}

std::vector<const MemberHealth*> ByName(const ClusterHealth& health) {
  std::vector<const MemberHealth*> members;
  members.reserve(health.members.size());
  for (const MemberHealth& member : health.members) members.push_back(&member);
  std::ranges::stable_sort(members, [](const MemberHealth* a, const MemberHealth* b) {
    return strverscmp(a->name.c_str(), b->name.c_str()) < 0;
  });
  return members;
}

std::string_view RoleOf(const ClusterHealth& health, const MemberHealth& member) {
  if (&member == health.leader() && member.answers) return "leader";
  if (member.profile().is_shadow) return "shadow";
  if (member.votes()) return member.profile().leader_priority == 0 ? "arbiter" : "voter";
  return member.profile().is_replica ? "replica" : health.runs_itself() ? "standby" : "learner";
}

std::string ReleaseName(const MemberHealth& member) {
  if (!member.versions) return "";
  if (!member.versions->kvorum.empty()) return "Kvorum " + member.versions->kvorum;
  return member.versions->server.empty() ? "" : "etcd " + member.versions->server;
}

std::string_view NameOf(Service service) {
  constexpr std::string_view kNames[] = {"works", "no leader", "down", "unknown"};
  return kNames[static_cast<size_t>(service)];
}

std::string DescribeOutage(const ClusterHealth& health) {
  const Service service = health.service();
  if (service == Service::kNoLeader) return "has no leader";
  std::vector<std::string> missing;
  for (const MemberHealth* member : ByName(health)) {
    if (member->votes() && !health.IsHealthy(*member))
      missing.push_back(fmt::format("{} is {}", member->label(), Describe(StateOf(health, *member))));
  }
  const std::string list = fmt::format("{}", fmt::join(missing, ", "));
  if (service == Service::kDown) return "has lost quorum: " + list;
  const MemberHealth* const observer = health.Find(health.local.id);
  return fmt::format(
      "may have lost quorum: as seen from {}, {}. The unreachable members may still have quorum among "
      "themselves",
      observer == nullptr ? "the queried member" : observer->label(), list);
}

std::string AdviceOnConflict() {
  return fmt::format("Both sides keep their data. Choose the side to keep, as {} describes.",
                     InManual("Resolve a split brain", "guide/disaster-recovery.md"));
}

std::string AdviceOn(Service service) {
  if (service == Service::kNoLeader)
    return "Wait for the election. If that fails, check the network between the members.";
  return fmt::format(
      "Restart the failed members with their existing data directories, and check the network between the "
      "members. Only if {}, start one member with the setting force-new-cluster: see {}.",
      service == Service::kDown
          ? "a quorum of voters cannot be brought back"
          : "you have confirmed that the other voters' machines or data are gone for good",
      InManual("Disaster recovery", "guide/disaster-recovery.md"));
}

std::string DescribeLogEnd(std::string_view member, const LogReach& log) {
  if (log.last_term == 0) return fmt::format("{} has committed index {}", member, log.last_index);
  return fmt::format("The Raft log of {} ends at term {}, index {}", member, log.last_term, log.last_index);
}

std::string DescribeTolerance(int failures) {
  if (failures == 0) return "tolerates 0 failures (the next voter failure can stop writes)";
  return fmt::format("tolerates {} failure{}", failures, failures == 1 ? "" : "s");
}

std::string Summary(const ClusterHealth& health) {
  const auto reporter = std::ranges::find_if(health.members, [](const MemberHealth& member) {
    return member.report && !member.report->conflicts.empty();
  });
  if (reporter == health.members.end()) return DescribeService(health);
  return fmt::format("{} {} reports a {}. {}", DescribeService(health), reporter->label(),
                     reporter->report->conflicts.front(), AdviceOnConflict());
}

bool IsBetterView(const ClusterHealth& a, const ClusterHealth& b) {
  const auto rank = [](const ClusterHealth& view) {
    const MemberHealth* const leader = view.leader();
    const bool has_leader_report = leader != nullptr && leader->report;
    return std::tuple(view.service() == Service::kAvailable, view.service() != Service::kUnknown,
                      has_leader_report ? leader->report->term : 0,
                      has_leader_report && leader->id == view.local.id,
                      std::ranges::count(view.members, true, &MemberHealth::answers));
  };
  return rank(a) > rank(b);
}

bool IsSufficientView(const ClusterHealth& view) {
  if (view.service() != Service::kAvailable) return false;
  const auto runs_etcd = [](const MemberHealth& member) {
    return member.versions && member.versions->kvorum.empty();
  };
  const MemberHealth* const observer = view.Find(view.local.id);
  if (observer == nullptr || observer == view.leader() || runs_etcd(*observer) || runs_etcd(*view.leader()))
    return true;
  // Only the progress in the leader's report shows which members receive heartbeats but no entries.
  return std::ranges::any_of(view.members,
                             [](const MemberHealth& member) { return member.progress.has_value(); });
}

}  // namespace kvorum::health
