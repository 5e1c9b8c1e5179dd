#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "node/health/cluster_health.h"

namespace kvorum::maintenance {

// How a leader with --auto-maintenance manages database space (docs/guide/cluster.md). Sizes are in bytes.

struct Space {
  int64_t quota = 0;
  int64_t in_use = 0;
  std::optional<int64_t> live{};  ///< without history; measured only when it matters
  int64_t revision = 0;
  int64_t compacted = 0;
  bool may_compact = true;     ///< auto-maintenance is on, and no retention controls compaction
  bool is_kubernetes = false;  ///< an API server compacts on its own schedule, and expects recent history
  bool has_alarm = false;
  bool is_paused = false;
  std::optional<int64_t> held{};  ///< a revision that a reader has pinned against compaction
  // The outcome of this leader's last compaction.
  int64_t in_use_after = 0;
  bool took_all = false;
  int64_t compacted_by_leader = 0;

  bool NeedsMeasuring() const { return has_alarm || in_use >= quota / 2; }
  bool IsLiveDataLarge() const { return live >= quota / 10 * 7; }
  /// Whether this leader has discarded history that Kubernetes would still have kept.
  bool IsAheadOfKubernetes() const {
    return is_kubernetes && compacted_by_leader > 0 && compacted_by_leader == compacted;
  }
};

/// The bytes of history that a compaction should remove. REQUIRES: space.live
int64_t ExcessHistory(const Space& space);
/// The revision to compact to, if all revisions have the same size.
std::optional<int64_t> DecideCompaction(const Space& space);
/// Estimates the bytes in use after a compaction that was decided in the state `before`. Writes that arrived
/// during the compaction are excluded, because only the next compaction can remove them.
int64_t LeftByCompaction(const Space& before, int64_t in_use, int64_t revision);
/// A member's last defragmentation.
struct Defragmented {
  int64_t size = 0;            ///< size of the database file afterwards
  MonotonicTime not_before{};  ///< earliest time of the next defragmentation
};
const health::MemberHealth* DecideDefragmentation(const health::ClusterHealth& health, const Space& space,
                                                  const std::map<MemberId, Defragmented>& last,
                                                  MonotonicTime now);
/// Returns a NOSPACE alarm whose member has free space again.
std::optional<health::Alarm> DecideNoSpaceDisarm(const health::ClusterHealth& health, const Space& space);

}  // namespace kvorum::maintenance
