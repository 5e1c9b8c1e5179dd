#include "node/recovery/learner_hashes.h"

#include <algorithm>
#include <tuple>

#include "fmt/format.h"

namespace kvorum::recovery {
namespace {

using health::MemberHealth;
using enum HashVerdict::Kind;

constexpr int kPauseFactor = 100;

/// Revisions that went astray would otherwise make every later comparison incomparable.
std::optional<HashVerdict> FindLostRevisions(const Revisions& voter, const Revisions& own) {
  if (voter.current > own.current) {
    return HashVerdict{kDifferent,
                       fmt::format("the voter has revision {}, and the same entries gave only {} here",
                                   voter.current, own.current)};
  }
  if (voter.compacted <= std::max<int64_t>(own.compacted, 0)) return std::nullopt;
  return HashVerdict{kDifferent, fmt::format("the voter has compacted revision {}, and this member has not",
                                             voter.compacted)};
}

}  // namespace

bool ComparesWithVoters(const health::ClusterHealth& health) {
  const MemberHealth* const self = health.Find(health.local.id);
  const health::Report& own = health.local.report;
  if (own.profile.is_shadow) return true;
  // A promotion does not end a difference.
  return self != nullptr && (!self->votes() || own.integrity.differs_from_voter) &&
         health.CountVoters([](const MemberHealth& member) { return member.runs_etcd(); }) > 0;
}

const MemberHealth* ChooseVoter(const health::ClusterHealth& health, MemberId previous) {
  const auto rank = [&](const MemberHealth& member) {
    return std::tuple(!member.runs_etcd(), member.id == health.local.report.leader, member.id <= previous,
                      member.id);
  };
  const MemberHealth* best = nullptr;
  for (const MemberHealth& member : health.members) {
    if (member.id == health.local.id || !member.votes() || !member.answers ||
        !member.profile().is_data_trusted())
      continue;
    if (best == nullptr || rank(member) < rank(*best)) best = &member;
  }
  return best;
}

std::chrono::nanoseconds PauseAfter(std::chrono::nanoseconds cost, std::chrono::nanoseconds interval) {
  return std::max(interval, kPauseFactor * cost);
}

std::chrono::nanoseconds DefaultInterval(std::chrono::nanoseconds cost) {
  constexpr int kFactor = 10'000;
  // kube-apiserver keeps at least five minutes of history, so each revision of a small database is compared.
  return std::clamp<std::chrono::nanoseconds>(kFactor * cost, std::chrono::minutes(5), std::chrono::days(1));
}

HashVerdict JudgeVoterHash(const KvHash& own, const absl::StatusOr<KvHash>& voter,
                           std::optional<Revisions> confirmed) {
  const bool is_compacted = absl::IsOutOfRange(voter.status());
  if (!voter.ok() && !is_compacted) return {kSkipped, std::string(voter.status().message())};
  const bool is_comparable =
      voter.ok() && voter->revision == own.revision && voter->store.compacted == own.store.compacted;
  // While etcd compacts a store without live keys, its hash depends on the compaction's progress.
  const bool is_hash_stable = own.has_live_keys || own.store.compacted <= 0;
  if (is_comparable && voter->hash != own.hash && is_hash_stable)
    return {kDifferent, fmt::format("the hash is {} here, and {} at the voter", own.hash, voter->hash)};
  const Revisions reached = voter.ok() ? voter->store : Revisions{own.revision, own.revision};
  if (const auto lost = confirmed ? FindLostRevisions(reached, *confirmed) : std::nullopt) return *lost;
  // A voter with a later revision has applied every entry that came before the local hash.
  if (voter.ok() && voter->revision >= own.revision && reached.current > own.store.current &&
      std::max<int64_t>(reached.compacted, 0) < own.store.compacted) {
    return {kDifferent,
            fmt::format("this member has compacted revision {}, and the voter has not", own.store.compacted)};
  }
  if (reached.current < own.store.current) {
    return {kSkipped, fmt::format("this member has revision {}, and the voter only {}", own.store.current,
                                  reached.current)};
  }
  if (!is_comparable) return {kSkipped, "a compaction came between the two hashes"};
  if (voter->hash != own.hash) return {kSkipped, "etcd's hash of a store without live keys is unreliable"};
  return {kEqual};
}

}  // namespace kvorum::recovery
