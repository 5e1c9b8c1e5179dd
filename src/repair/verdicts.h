#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "health/cluster_health.h"

namespace kvorum::repair {

/// What the member has reported for that log entry.
std::optional<uint32_t> HashAt(const health::MemberHealth& member, uint64_t index);

/// What the others' digests say about the observer's. A member that has its data from another has that one's
/// errors too, so it has no vote until it is confirmed.
struct DigestVerdict {
  bool is_outvoted = false;   ///< a majority agrees on another hash
  bool is_backed = false;     ///< a majority agrees with it
  bool is_confirmed = false;  ///< that, or all voters do
};
DigestVerdict JudgeDigest(const health::ClusterHealth& health, const health::Digest& own);

/// What the hashes of the keys say, as etcd computes them. `hashes` has the members that could be compared.
struct KvVerdict {
  std::vector<MemberId> outvoted{};  ///< a quorum agrees on another hash
  bool is_undecided = false;         ///< the hashes differ, and no quorum agrees on one
};
KvVerdict JudgeKvHashes(const health::ClusterHealth& health, const std::map<MemberId, uint32_t>& hashes);

/// Whether the observer, which could go on serving, may stop for a repair. It claims the turn in its report,
/// and only then asks the others. So of two that do this at once, at least one sees the other's claim, or
/// gets no answer from it and does not count on it.
struct Turn {
  enum class Kind : uint8_t {
    kGranted,
    kContested,  ///< the other claim is the one that will be withdrawn
    kRefused,
    kAlone,  ///< there is nobody to get the data from
  };
  Kind kind = Kind::kRefused;
  std::string why{};  ///< it is refused
};
/// Answers to questions from before `asked_at` count as none.
Turn JudgeTurn(health::ClusterHealth health, MonotonicTime asked_at);

}  // namespace kvorum::repair
