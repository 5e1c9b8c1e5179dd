#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "node/health/cluster_health.h"

namespace kvorum::recovery {

// The rules by which a learner or a shadow compares its keys with a voter's.

/// Whether the local member has to compare. Digests cover the learners of a cluster without etcd.
bool ComparesWithVoters(const health::ClusterHealth& health);
/// The voter to ask after `previous`, or null if none responds. Hashing delays a voter's writes, so the
/// leader is the last resort.
const health::MemberHealth* ChooseVoter(const health::ClusterHealth& health, MemberId previous);
/// The time until the next comparison, so that voters spend at most 1 % of the time on hashing.
std::chrono::nanoseconds PauseAfter(std::chrono::nanoseconds cost, std::chrono::nanoseconds interval);
/// The interval unless the operator sets one. A hash can freeze an etcd member, so a slow hash is rare: every
/// five minutes up to a `cost` of 30 ms, about every three hours at 1 s, and at least once a day.
std::chrono::nanoseconds DefaultInterval(std::chrono::nanoseconds cost);

struct Revisions {
  int64_t current = 0;
  int64_t compacted = 0;
};
struct KvHash {
  uint32_t hash = 0;
  int64_t revision = 0;  ///< that was hashed
  Revisions store{};
  bool has_live_keys = true;  ///< known only of the local store
};
struct HashVerdict {
  enum class Kind : uint8_t { kEqual, kDifferent, kSkipped };
  Kind kind = Kind::kSkipped;
  std::string detail{};  ///< for people; empty if equal
};
/// `voter` is OutOfRange if the voter has compacted `own.revision`. `confirmed` is the local store after a
/// linearizable read that began after the voter's response; empty if that read failed.
HashVerdict JudgeVoterHash(const KvHash& own, const absl::StatusOr<KvHash>& voter,
                           std::optional<Revisions> confirmed);

}  // namespace kvorum::recovery
