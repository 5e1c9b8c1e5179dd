#include "operations/maintenance/membership_policy.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "base/planted_bug.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "node/health/risks.h"
#include "node/health/setting_advice.h"

namespace kvorum::maintenance {
namespace {

using health::MemberHealth;
using Members = std::vector<const MemberHealth*>;
using Kind = Step::Kind;

/// A member must be steady for this multiple of Options::promote_after before it receives the leadership.
constexpr int kQuietTime = 3;
/// An arbiter or a shadow leads for this long, so that the previous leader sees its transfer succeed.
constexpr std::chrono::nanoseconds kArbiterWait = std::chrono::milliseconds(500);

int64_t Seconds(std::chrono::nanoseconds time) { return time / std::chrono::seconds(1); }

Decision Take(Kind kind, const cluster::Member& member, std::string reason) {
  return {.step = Step{.kind = kind, .member = member, .reason = std::move(reason)}};
}

/// The cost of `voters`, plus `with` and minus `without`; lower is better. The first value measures how
/// unevenly the voters are spread over zones, and the second is their highest leader priority, negated.
std::pair<int64_t, int64_t> CostOf(const Members& voters, const MemberHealth* with,
                                   const MemberHealth* without) {
  std::map<std::string_view, int64_t> zones;
  int64_t squares = 0;
  int64_t priority = 0;
  const auto count = [&](const MemberHealth* member) {
    if (member == nullptr || member == without) return;
    squares += 2 * zones[member->profile().zone]++ + 1;
    priority = std::max<int64_t>(priority, member->profile().leader_priority);
  };
  std::ranges::for_each(voters, count);
  count(with);
  return {squares, -priority};
}

class MembershipPolicy {
 public:
  explicit MembershipPolicy(const Situation& situation) : situation_(situation), health_(situation.health) {
    size_t available = 0;
    for (const MemberHealth& member : health_.members) {
      const bool has_failed = !WhyFailed(member).empty();
      available += has_failed ? 0 : 1;
      if (member.votes() && member.is_healthy() && !member.profile().is_replica) healthy_.push_back(&member);
      if (member.votes() && has_failed) failed_.push_back(&member);
      if (member.votes() || member.profile().is_replica || member.profile().voters == 0) continue;
      (TrackOf(member).steady >= situation_.options.promote_after ? ready_ : catching_up_).push_back(&member);
    }
    wanted_ = health::ClusterHealth::VotersFor(health_.wanted_voters(), available);
  }

  Decision Decide() const {
    // Everything else depends on correct addresses, so they are updated even while autopilot is paused.
    for (const MemberHealth& member : health_.members) {
      const std::vector<std::string>& urls = member.profile().peer_urls;
      if (member.report && !member.is_outdated && !urls.empty() && urls != member.peer_urls)
        return Take(Kind::kReaddress, {.id = member.id, .peer_urls = urls, .name = member.name},
                    fmt::format("its peer URL changed to {}", fmt::join(urls, ",")));
    }
    if (health_.is_paused() || wanted_ == 0) return {};
    for (const auto rule : {&MembershipPolicy::Grow, &MembershipPolicy::Demote, &MembershipPolicy::Swap,
                            &MembershipPolicy::Remove, &MembershipPolicy::Admit}) {
      if (Decision decision = (this->*rule)();
          decision.step && IsSafe(health_, *decision.step, health::kAnyLag))
        return decision;
    }
    return {.waits_for = DescribeWait()};
  }

 private:
  const Track& TrackOf(const MemberHealth& member) const { return situation_.tracks.at(member.id); }

  /// The number of healthy voters that `member` cannot reach.
  size_t CountApart(const MemberHealth& member) const {
    return std::ranges::count_if(healthy_,
                                 [&](const MemberHealth* voter) { return member.IsPartitionedFrom(*voter); });
  }

  /// Whether the member's machine lost its data directory and has rejoined as a new member. A voter at
  /// another voter's address has only moved there.
  bool IsSuperseded(const MemberHealth& member) const {
    return TrackOf(member).unreachable &&
           std::ranges::any_of(health_.members, [&member](const MemberHealth& other) {
             return other.report && !(member.votes() && other.votes()) && other.name == member.name &&
                    other.profile().peer_urls == member.peer_urls;
           });
  }

  std::string WhyFailed(const MemberHealth& voter) const {
    const Track& track = TrackOf(voter);
    if (voter.profile().is_replica) return "is now a replica";
    if (IsSuperseded(voter)) return "is unreachable, and a standby has its name and address";
    if (!track.unhealthy || *track.unhealthy < situation_.options.replace_after) return "";
    return fmt::format("has been {} for {} s", track.unreachable ? "unreachable" : "unhealthy",
                       Seconds(*track.unhealthy));
  }

  Decision Demote() const {
    const size_t voters = health_.voters();
    const bool is_even = voters % 2 == 0;
    if (IsPlanted(PlantedBug::kHastyCleanup)) {
      for (const MemberHealth& member : health_.members) {
        if (member.votes() && TrackOf(member).unreachable) return Take(Kind::kDemote, member, "");
      }
    }
    for (const MemberHealth* member : failed_) {
      const bool is_spare = member->is_healthy()
                                ? is_even && voters > wanted_
                                : voters > wanted_ || (is_even && voters < wanted_) || !ready_.empty();
      if (is_spare) return DemoteOrTransfer(*member, "it " + WhyFailed(*member));
    }
    if (voters <= wanted_) return {};
    const std::string reason = fmt::format("the number of voters is {} and should be {}", voters, wanted_);
    const MemberHealth* worst = nullptr;
    for (const MemberHealth& member : health_.members) {
      if (member.votes() &&
          TrackOf(member).unhealthy > (worst == nullptr ? std::nullopt : TrackOf(*worst).unhealthy))
        worst = &member;
    }
    if (worst != nullptr) return DemoteOrTransfer(*worst, reason + ", and this voter is unhealthy");
    worst = !failed_.empty()
                ? failed_.front()
                : *std::ranges::min_element(healthy_, {}, [this](const MemberHealth* member) {
                    return std::tuple(-static_cast<int64_t>(CountApart(*member)),
                                      CostOf(healthy_, nullptr, member), member->id == health_.local.id,
                                      member->profile().leader_priority);
                  });
    return DemoteOrTransfer(*worst, reason);
  }

  Decision DemoteOrTransfer(const MemberHealth& voter, std::string reason) const {
    if (voter.id != health_.local.id) return Take(Kind::kDemote, voter, std::move(reason));
    const auto successor = std::ranges::find_if(
        healthy_, [&](const MemberHealth* member) { return member != &voter && TrackOf(*member).steady; });
    return successor == healthy_.end() ? Decision()
                                       : Take(Kind::kTransferLeadership, **successor,
                                              "the current leader is about to be demoted: " + reason);
  }

  /// REQUIRES: at least one standby is ready
  const MemberHealth& BestStandby() const {
    return **std::ranges::min_element(ready_, {}, [this](const MemberHealth* member) {
      return std::tuple(CountApart(*member), CostOf(healthy_, member, nullptr),
                        member->profile().leader_priority == 0);
    });
  }

  Decision Grow() const {
    if (ready_.empty() || !health_.MayGrow(wanted_, ready_.size())) return {};
    // After an odd number of voters the quorum grows, and the next leader could not count on this standby.
    if (health_.voters() % 2 != 0 && CountApart(BestStandby()) > 0) return {};
    return Take(Kind::kPromote, BestStandby(),
                fmt::format("the number of voters is {} and should be {}", health_.voters(), wanted_));
  }

  Decision Swap() const {
    const size_t voters = health_.voters();
    if (ready_.empty() || voters > wanted_) return {};
    if (!failed_.empty()) {
      return Take(
          Kind::kPromote, BestStandby(),
          fmt::format("replaces {}, which {}", failed_.front()->label(), WhyFailed(*failed_.front())));
    }
    if (voters < wanted_ || voters % 2 == 0 || healthy_.size() < voters) return {};
    const auto cost = CostOf(healthy_, nullptr, nullptr);
    for (const MemberHealth* standby : ready_) {
      // This swap is optional, and must not lower the failure tolerance.
      if (CountApart(*standby) > 0) continue;
      for (const MemberHealth* voter : healthy_) {
        const auto then = CostOf(healthy_, standby, voter);
        if (then < cost)
          return Take(Kind::kPromote, *standby,
                      then.first < cost.first ? "spreads the voters over more zones"
                                              : "its leader priority is higher than that of every voter");
      }
    }
    return {};
  }

  Decision Remove() const {
    // The only voter may run from a stale data directory, in which the current voters are still standbys.
    if (health_.voters() == 1) return {};
    for (const MemberHealth& member : health_.members) {
      const Track::Span unreachable = TrackOf(member).unreachable;
      if (member.votes() || !unreachable) continue;
      if (IsSuperseded(member))
        return Take(Kind::kRemove, member, "its machine has rejoined as a new member");
      const bool is_in_the_way = health_.members.size() >= kMaxMembers && !situation_.applicants.empty();
      if (*unreachable >= (is_in_the_way ? situation_.options.promote_after
                                         : kRemoveAfterFactor * situation_.options.replace_after))
        return Take(Kind::kRemove, member,
                    fmt::format("it has been unreachable for {} s", Seconds(*unreachable)));
    }
    return {};
  }

  Decision Admit() const {
    if (situation_.applicants.empty() || health_.members.size() >= kMaxMembers) return {};
    return Take(Kind::kAdmit, situation_.applicants.front(), "the machine asked to join");
  }

  std::string DescribeWait() const {
    const auto catching_up = std::ranges::find_if(catching_up_, &MemberHealth::is_healthy);
    const std::string standby =
        catching_up == catching_up_.end() ? "another machine" : (*catching_up)->label() + " to catch up";
    if (!failed_.empty())
      return fmt::format("waiting for {}: {} {}", standby, failed_.front()->label(),
                         WhyFailed(*failed_.front()));
    for (const MemberHealth& member : health_.members) {
      if (!member.votes() || !TrackOf(member).unhealthy) continue;
      return fmt::format("waiting for {} to recover: autopilot replaces it in {} s if a standby is ready",
                         member.label(),
                         Seconds(situation_.options.replace_after - *TrackOf(member).unhealthy));
    }
    if (health_.voters() >= wanted_) return "";
    if (!ready_.empty() && CountApart(BestStandby()) > 0)
      return fmt::format("waiting for {} to reach all voters", BestStandby().label());
    return fmt::format("waiting for {}: the cluster has {} of {} voters", standby, health_.voters(), wanted_);
  }

  const Situation& situation_;
  const health::ClusterHealth& health_;
  size_t wanted_ = 0;    // the number of voters; 0 until the leader has recorded the setting
  Members healthy_;      // voters
  Members failed_;       // voters
  Members ready_;        // standbys
  Members catching_up_;  // the other standbys
};

/// etcd members send no reports, so this takes the voter that has confirmed the Raft log most recently.
std::optional<Step> DecideSuccessorOfShadow(const health::ClusterHealth& health) {
  const MemberHealth* best = nullptr;
  std::chrono::nanoseconds least_lag = std::chrono::nanoseconds::max();
  for (const MemberHealth& member : health.members) {
    if (!member.votes() || !member.profile().is_fit_to_vote() || !member.connected_for ||
        !member.is_healthy() || !member.progress || member.progress->behind_for >= least_lag)
      continue;
    best = &member;
    least_lag = member.progress->behind_for;
  }
  if (best == nullptr || health.local.leading_for < kArbiterWait) return std::nullopt;
  return Take(Kind::kTransferLeadership, *best, "the current leader is a shadow").step;
}

}  // namespace

std::string Describe(const Step& step) {
  constexpr std::string_view kVerbs[] = {"admitting", "updating the address of",   "promoting", "demoting",
                                         "removing",  "transferring leadership to"};
  return fmt::format("{} {}: {}", kVerbs[static_cast<size_t>(step.kind)], MemberHealth{step.member}.label(),
                     step.reason);
}

bool IsSafe(const health::ClusterHealth& health, const Step& step, std::chrono::nanoseconds time) {
  if (step.kind == Kind::kDemote) return health::KeepsQuorumWithout(health, step.member.id, time);
  if (step.kind != Kind::kPromote) return true;
  const std::optional<health::Progress>& newcomer = health.Find(step.member.id)->progress;
  return health::KeepsQuorumWithOneMore(health, time) &&
         (time == health::kAnyLag || (newcomer && newcomer->behind_for <= time));
}

std::string WhyManual(const health::ClusterHealth& health) {
  if (health.runs_itself()) return "";
  std::vector<std::string> others;
  for (const MemberHealth& member : health.members) {
    // A running member publishes its name within moments, and must not be named for removal.
    // A restore may have recorded only the name.
    const bool is_new = !member.has_started() || (member.client_urls.empty() && member.abilities.empty());
    if (is_new && (member.answers || member.connected_for)) continue;
    if (is_new)
      return fmt::format(
          "waiting for member {0:x}, which was added but never started: start it, or run `kvorumctl member "
          "remove {0:x}`",
          member.id.value());
    const cluster::Abilities& abilities =
        member.answers && member.versions ? member.versions->abilities : member.abilities;
    if (!abilities.contains(cluster::kAutopilot)) others.push_back(member.label());
  }
  if (others.empty()) return "waiting for the members to agree on their capabilities";
  return fmt::format("waiting for {} to run Kvorum with {}", fmt::join(others, ", "),
                     health::SettingFor(health, "join"));
}

Decision DecideMembership(const Situation& situation) {
  std::string why_manual = WhyManual(situation.health);
  if (why_manual.empty()) return MembershipPolicy(situation).Decide();
  const auto joins = [](const MemberHealth& member) { return member.profile().voters > 0; };
  return std::ranges::any_of(situation.health.members, joins) ? Decision{.waits_for = std::move(why_manual)}
                                                              : Decision();
}

std::optional<Step> DecideLeader(const Situation& situation) {
  const health::ClusterHealth& health = situation.health;
  if (!health.local.report.profile.is_fit_to_vote()) return DecideSuccessorOfShadow(health);
  const uint32_t own = health.local.report.profile.leader_priority;
  const std::chrono::nanoseconds quiet =
      own == 0 ? kArbiterWait : kQuietTime * situation.options.promote_after;
  const MemberHealth* best = nullptr;
  for (const MemberHealth& member : health.members) {
    const bool is_better =
        member.profile().leader_priority > (best == nullptr ? own : best->profile().leader_priority);
    if (member.votes() && !member.profile().is_replica && is_better &&
        situation.tracks.at(member.id).steady >= quiet)
      best = &member;
  }
  if (best == nullptr || health.is_paused()) return std::nullopt;
  return Take(Kind::kTransferLeadership, *best,
              fmt::format("its leader priority is {}, and the current leader's is {}",
                          best->profile().leader_priority, own))
      .step;
}

}  // namespace kvorum::maintenance
