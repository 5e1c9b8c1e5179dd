#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/health/cluster_health.h"

namespace kvorum::recovery {

/// The hash that the member has reported for the Raft log entry at `index`.
std::optional<uint32_t> HashAt(const health::MemberHealth& member, uint64_t index);

/// Compares the local digest with the others. A copied database has the errors of the original, so a copy
/// does not count towards a majority until confirmed.
struct DigestVerdict {
  bool is_outvoted = false;   ///< a majority agrees on another hash
  bool is_backed = false;     ///< a majority has the local hash
  bool is_confirmed = false;  ///< `is_backed`, or all voters have the local hash
};
DigestVerdict JudgeDigest(const health::ClusterHealth& health, const health::Digest& own);

enum class DigestAction : uint8_t { kServe, kCompareAgain, kRaiseAlarm, kResync };
struct DigestRound {
  bool is_outvoted = false;
  bool needs_alarm = false;  ///< etcd's checks are enabled, and the leader sees no majority among all voters
  bool is_second = false;    ///< the previous round also found a mismatch
};
DigestAction JudgeRound(const DigestRound& round);

/// Compares the hashes of the keys, as etcd computes them. `hashes` has the members that could be compared.
struct KvVerdict {
  std::vector<MemberId> outvoted{};  ///< a quorum agrees on another hash
  bool is_undecided = false;         ///< the hashes differ, and no quorum agrees on one
};
KvVerdict JudgeKvHashes(const health::ClusterHealth& health, const std::map<MemberId, uint32_t>& hashes);

/// False for etcd and for a shadow, which compute no digests.
bool TakesPartInComparison(const health::MemberHealth& member);
/// Whether the digests can outvote member `id`, which then resyncs. Otherwise only an alarm protects clients.
bool RepairsItself(const health::ClusterHealth& health, MemberId id);
/// Whether member `self` passes etcd's initial corruption check. A comparison of digests follows.
bool MayServe(const health::ClusterHealth& health, MemberId self, const KvVerdict& verdict);

}  // namespace kvorum::recovery
