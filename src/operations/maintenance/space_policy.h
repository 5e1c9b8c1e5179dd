#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "node/health/cluster_health.h"
#include "node/member/space_use.h"

namespace kvorum::maintenance {

// How a leader with --auto-maintenance manages database space (docs/guide/space.md). Sizes are in bytes.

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
  std::optional<int64_t> held{};    ///< a revision that a reader has pinned against compaction
  int64_t compacted_by_leader = 0;  ///< the revision of this leader's last compaction

  bool operator==(const Space&) const = default;
  bool NeedsMeasuring() const { return has_alarm || in_use >= quota / 2; }
  bool IsLiveDataLarge() const { return live >= quota / 10 * 7; }
  /// Whether this leader has discarded history that Kubernetes would still have kept.
  bool IsAheadOfKubernetes() const {
    return is_kubernetes && compacted_by_leader > 0 && compacted_by_leader == compacted;
  }
};

/// Whether a compaction may be due, so that the history is worth measuring.
bool MayNeedCompaction(const Space& space);
/// The revision to compact to. `use` is a new measurement that has visited the history.
std::optional<int64_t> DecideCompaction(const Space& space, const member::SpaceUse& use);
/// `not_before` has the earliest time of the next attempt for members whose defragmentation has failed.
const health::MemberHealth* DecideDefragmentation(const health::ClusterHealth& health,
                                                  const std::map<MemberId, MonotonicTime>& not_before,
                                                  MonotonicTime now);
/// Returns a NOSPACE alarm whose member has free space again.
std::optional<health::Alarm> DecideNoSpaceDisarm(const health::ClusterHealth& health, const Space& space);

}  // namespace kvorum::maintenance
