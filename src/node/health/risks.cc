#include "node/health/risks.h"

namespace kvorum::health {
namespace {

/// A connection counts once it has lasted this long.
constexpr std::chrono::seconds kStableConnection(5);

/// Whether the voters other than `id` that have started, plus `more` new voters, are a quorum without `id`.
bool OthersHaveStarted(const ClusterHealth& health, MemberId id, size_t more) {
  const size_t others = health.CountVoters([id](const MemberHealth& voter) { return voter.id != id; });
  const size_t started =
      health.CountVoters([id](const MemberHealth& voter) { return voter.id != id && voter.has_started(); });
  return started + more >= ClusterHealth::Majority(others + more);
}

bool HasConfirmed(const MemberHealth& member, std::chrono::nanoseconds time) {
  return member.progress ? member.progress->confirms && member.progress->behind_for <= time
                         : time == kAnyLag && member.is_healthy();
}

}  // namespace

size_t StartedVoters(const ClusterHealth& health) {
  return health.CountVoters([](const MemberHealth& voter) { return voter.has_started(); });
}

size_t ConnectedVoters(const ClusterHealth& health) {
  return health.CountVoters(
      [](const MemberHealth& voter) { return voter.connected_for > kStableConnection; });
}

Risk RiskOfAdding(const ClusterHealth& health, cluster::Role role) {
  const size_t quorum_after = ClusterHealth::Majority(health.voters() + 1);
  // A single member has no other way to grow.
  const bool first_growth = health.voters() == 1 && StartedVoters(health) == 1;
  if (role == cluster::Role::kVoter && !first_growth && StartedVoters(health) < quorum_after) {
    return Risk::kTooFewStarted;
  }
  return health.voters() > 1 && ConnectedVoters(health) < quorum_after ? Risk::kTooFewConnected : Risk::kNone;
}

Risk RiskOfRemoving(const ClusterHealth& health, MemberId id) {
  const MemberHealth* const member = health.Find(id);
  if (member != nullptr && !member->votes()) return Risk::kNone;
  if (!OthersHaveStarted(health, id, 0)) return Risk::kTooFewStarted;
  // An unreachable member is not part of the active quorum, so its removal is safe.
  if (member == nullptr || !member->connected_for) return Risk::kNone;
  const bool enough = ConnectedVoters(health) > ClusterHealth::Majority(health.voters() - 1);
  return enough ? Risk::kNone : Risk::kTooFewConnected;
}

Risk RiskOfPromoting(const ClusterHealth& health, MemberId id) {
  // The learner counts as started.
  return OthersHaveStarted(health, id, 1) ? Risk::kNone : Risk::kTooFewStarted;
}

bool KeepsQuorumWithout(const ClusterHealth& health, MemberId voter, std::chrono::nanoseconds time) {
  const auto stays = [&](const MemberHealth& member) {
    return member.id != voter && HasConfirmed(member, time);
  };
  return health.CountVoters(stays) >= ClusterHealth::Majority(health.voters() - 1);
}

bool KeepsQuorumWithOneMore(const ClusterHealth& health, std::chrono::nanoseconds time) {
  const auto counts = [time](const MemberHealth& member) { return HasConfirmed(member, time); };
  return health.voters() == 1 || health.CountVoters(counts) >= ClusterHealth::Majority(health.voters() + 1);
}

std::optional<MemberId> StandInFor(const ClusterHealth& health, MemberId voter) {
  const MemberHealth* const leaver = health.Find(voter);
  const uint32_t wanted =
      health.wanted_voters() == 0 ? health.local.report.profile.voters : health.wanted_voters();
  // An unhealthy voter only raises the quorum, so it is removed before a standby is promoted.
  if (!health.runs_itself() || leaver == nullptr || !leaver->votes() || !leaver->is_healthy() ||
      health.voters() > ClusterHealth::VotersFor(wanted, health.members.size() - 1) ||
      !KeepsQuorumWithOneMore(health, kAnyLag))
    return std::nullopt;
  std::optional<MemberId> best;
  for (const MemberHealth& member : health.members) {
    if (member.votes() || !member.report || member.report->is_starting || member.profile().is_replica ||
        !health.IsHealthy(member))
      continue;
    if (!best || member.profile().zone == leaver->profile().zone) best = member.id;
  }
  return best;
}

}  // namespace kvorum::health
