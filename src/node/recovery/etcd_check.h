#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/health/cluster_health.h"

namespace kvorum::recovery {

// The rules by which a member compares itself with the etcd members of its cluster
// (docs/internals/architecture.md, "Beside etcd").

/// What is known about one etcd member.
struct EtcdEvidence {
  enum class Kind : uint8_t {
    kUnknown,
    kDoubtful,   ///< the metrics suggest a difference, but prove none
    kEqualKeys,  ///< the hashes are equal; the auth revision is unknown
    kEqual,      ///< the revision and the auth revision are equal
    kDifferent,  ///< proven
  };
  /// The bounds of etcd's value minus the local one, after the same log entry.
  struct Offset {
    int64_t min = INT64_MIN;
    int64_t max = INT64_MAX;

    bool Overlaps(const Offset& other) const { return min <= other.max && other.min <= max; }
    bool may_be_zero() const { return Overlaps({0, 0}); }
  };
  struct Hash {
    int64_t revision = 0;
    int64_t compact_revision = 0;
    uint32_t value = 0;
  };

  Kind kind = Kind::kUnknown;
  std::string detail{};  ///< for people: the difference, or why evidence is missing
  Offset revision{};
  Offset auth_revision{};
  std::optional<Hash> hash{};  ///< etcd's, if the evidence is a hash
  bool is_stale = false;       ///< the last comparison has not renewed the equality
};
using EvidenceByMember = std::map<MemberId, EtcdEvidence>;

/// One reading of an etcd member's metrics.
struct Scrape {
  health::Position etcd;
  /// The local position at `etcd.index`, if that is known.
  std::optional<health::Position> own;
  /// The local position after a linearizable read that began after the scrape.
  health::Position own_afterwards;
};
/// `scrapes` were made one after another. Equality counts only from the entry `min_index` on.
EtcdEvidence JudgeScrapes(std::span<const Scrape> scrapes, uint64_t min_index);
/// The evidence of a request whose auth revision exceeded the local one by `lead`.
EtcdEvidence EvidenceOfLead(uint64_t lead);
/// Replaces `known` with `fresh`, unless `known` says more. Equality outlasts only one failed comparison.
void Update(EtcdEvidence& known, EtcdEvidence fresh);

/// What the contested entries since the last successful comparison may have changed.
enum class Suspicion : uint8_t { kNone, kKeys, kUsers };

struct EtcdVerdict {
  health::EtcdCheck check = health::EtcdCheck::kNone;
  std::string detail{};
  /// If the local member is outvoted: the etcd voters that agree with each other.
  std::vector<MemberId> majority{};
  /// The etcd members whose hash could add evidence.
  std::vector<MemberId> worth_hashing{};
};
/// A shadow is never outvoted, because a shadow only reports.
EtcdVerdict JudgeEtcd(const health::ClusterHealth& health, const EvidenceByMember& evidence,
                      Suspicion suspicion);

}  // namespace kvorum::recovery
