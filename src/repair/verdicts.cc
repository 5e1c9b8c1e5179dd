#include "repair/verdicts.h"

#include <algorithm>

#include "base/planted_bug.h"
#include "bootstrap/recovery.h"

namespace kvorum::repair {

using health::MemberHealth;

std::optional<uint32_t> HashAt(const MemberHealth& member, uint64_t index) {
  if (!member.report) return std::nullopt;
  const auto found = std::ranges::find(member.report->digests, index, &health::Digest::index);
  return found == member.report->digests.end() ? std::nullopt : std::optional(found->hash);
}

DigestVerdict JudgeDigest(const health::ClusterHealth& health, const health::Digest& own) {
  const auto has_majority = [&](uint32_t hash) {
    const auto backs = [&](const MemberHealth& one) {
      return HashAt(one, own.index) == hash &&
             (!one.report->integrity.is_copy || IsPlanted(PlantedBug::kCopyVotes));
    };
    // The only voter is a majority, but its word is no better than a learner's.
    return health.IsQuorum(backs) && std::ranges::count_if(health.members, backs) > 1;
  };
  const auto outvotes = [&](const MemberHealth& one) {
    const uint32_t hash = HashAt(one, own.index).value_or(own.hash);
    return hash != own.hash && has_majority(hash);
  };
  const auto agrees = [&](const MemberHealth& one) { return HashAt(one, own.index) == own.hash; };
  const bool is_backed = has_majority(own.hash);
  return {.is_outvoted = std::ranges::any_of(health.members, outvotes),
          .is_backed = is_backed,
          .is_confirmed = is_backed || health.CountVoters(agrees) == health.voters()};
}

KvVerdict JudgeKvHashes(const health::ClusterHealth& health, const std::map<MemberId, uint32_t>& hashes) {
  KvVerdict verdict;
  for (const auto& candidate : hashes) {
    verdict.outvoted.clear();
    for (const auto& [id, hash] : hashes) {
      if (hash != candidate.second) verdict.outvoted.push_back(id);
    }
    const auto agrees = [&](const MemberHealth& one) {
      return hashes.contains(one.id) && hashes.at(one.id) == candidate.second;
    };
    if (verdict.outvoted.empty() || health.IsQuorum(agrees)) return verdict;
  }
  return {.is_undecided = !hashes.empty()};
}

Turn JudgeTurn(health::ClusterHealth health, MonotonicTime asked_at) {
  for (MemberHealth& one : health.members) {
    if (one.asked_at >= asked_at) continue;
    one.report.reset();
    one.answers = false;
  }
  const absl::Status possible = bootstrap::JudgeRecovery(health, std::nullopt, true).status();
  if (possible == bootstrap::AloneError()) return {Turn::Kind::kAlone};
  if (!possible.ok()) return {.why = std::string(possible.message())};
  if (health.local.report.integrity.is_disputed)
    return {.why = "hash mismatch with another voter, and neither hash has a majority"};

  bool is_contested = false;
  for (const MemberHealth& one : health.members) {
    if (one.id == health.local.id || !one.votes() || !one.report || !one.report->log) continue;
    const bool claims = one.report->integrity.claims_repair && !IsPlanted(PlantedBug::kClaimIgnored);
    if (one.report->log->is_refilling || (claims && one.id < health.local.id))
      return {.why = one.label() + " is being repaired"};
    is_contested = is_contested || claims;
  }
  const auto stays = [&](const MemberHealth& one) {
    return one.id != health.local.id && one.answers && one.is_well() &&
           !(one.report && one.report->is_starting);
  };
  // Of two voters, neither can ever be spared. With --join a third is to come, and a member that has lost its
  // files comes back as a new one, which the other alone could not admit.
  const bool stays_at_two = health.voters() == 2 && health.local.report.profile.voters == 0;
  if (health.CountVoters(stays) < (stays_at_two ? 1 : health.quorum()))
    return {.why = "the cluster would lose quorum without this member"};
  return {is_contested ? Turn::Kind::kContested : Turn::Kind::kGranted};
}

}  // namespace kvorum::repair
