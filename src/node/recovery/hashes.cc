#include "node/recovery/hashes.h"

#include <algorithm>

#include "base/planted_bug.h"

namespace kvorum::recovery {

using health::MemberHealth;

std::optional<uint32_t> HashAt(const MemberHealth& member, uint64_t index) {
  if (!member.report) return std::nullopt;
  const auto found = std::ranges::find(member.report->digests, index, &health::Digest::index);
  return found == member.report->digests.end() ? std::nullopt : std::optional(found->hash);
}

DigestVerdict JudgeDigest(const health::ClusterHealth& health, const health::Digest& own) {
  const auto has_majority = [&](uint32_t hash) {
    const auto backs = [&](const MemberHealth& member) {
      return HashAt(member, own.index) == hash &&
             (!member.report->integrity.is_copy || IsPlanted(PlantedBug::kCopyVotes));
    };
    // The only voter is a quorum, but is no less likely to be corrupt than a learner.
    return health.IsQuorum(backs) && std::ranges::count_if(health.members, backs) > 1;
  };
  const auto outvotes = [&](const MemberHealth& member) {
    const uint32_t hash = HashAt(member, own.index).value_or(own.hash);
    return hash != own.hash && has_majority(hash);
  };
  const auto agrees = [&](const MemberHealth& member) { return HashAt(member, own.index) == own.hash; };
  const bool is_backed = has_majority(own.hash);
  return {.is_outvoted = std::ranges::any_of(health.members, outvotes),
          .is_backed = is_backed,
          .is_confirmed = is_backed || health.CountVoters(agrees) == health.voters()};
}

DigestAction JudgeRound(const DigestRound& round) {
  if (!round.is_outvoted && !round.needs_alarm) return DigestAction::kServe;
  // The hashing itself may have gone wrong, or a snapshot may have replaced the data since.
  if (!round.is_second) return DigestAction::kCompareAgain;
  return round.is_outvoted ? DigestAction::kResync : DigestAction::kRaiseAlarm;
}

KvVerdict JudgeKvHashes(const health::ClusterHealth& health, const std::map<MemberId, uint32_t>& hashes) {
  KvVerdict verdict;
  for (const auto& candidate : hashes) {
    verdict.outvoted.clear();
    for (const auto& [id, hash] : hashes) {
      if (hash != candidate.second) verdict.outvoted.push_back(id);
    }
    const auto agrees = [&](const MemberHealth& member) {
      return hashes.contains(member.id) && hashes.at(member.id) == candidate.second;
    };
    if (verdict.outvoted.empty() || health.IsQuorum(agrees)) return verdict;
  }
  return {.is_undecided = !hashes.empty()};
}

bool TakesPartInComparison(const MemberHealth& member) {
  return member.profile().is_reported && member.profile().is_data_trusted();
}

bool RepairsItself(const health::ClusterHealth& health, MemberId id) {
  const MemberHealth* const wrong = health.Find(id);
  const auto could_outvote = [id](const MemberHealth& member) {
    return member.id != id && TakesPartInComparison(member);
  };
  return wrong != nullptr && TakesPartInComparison(*wrong) && health.IsQuorum(could_outvote);
}

bool MayServe(const health::ClusterHealth& health, MemberId self, const KvVerdict& verdict) {
  return !verdict.is_undecided &&
         (!std::ranges::contains(verdict.outvoted, self) || RepairsItself(health, self));
}

}  // namespace kvorum::recovery
