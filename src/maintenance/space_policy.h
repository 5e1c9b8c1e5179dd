#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "health/cluster_health.h"

namespace kvorum::maintenance {

// What a leader with --auto-maintenance does about space (docs/autopilot.md). Sizes are in bytes.

struct Space {
  int64_t quota = 0;  ///< see QuotaOf
  int64_t in_use = 0;
  std::optional<int64_t> live{};  ///< without history; measured only when it matters
  int64_t revision = 0;
  int64_t compacted = 0;
  bool may_compact = true;  ///< nobody else decides how much history there is
  bool has_alarm = false;
  bool is_paused = false;
  std::optional<int64_t> held{};  ///< a revision that somebody is reading
  // The last compaction of this leader.
  int64_t in_use_after = 0;
  bool took_all = false;

  bool NeedsMeasuring() const { return has_alarm || in_use >= quota / 2; }
  bool IsLiveDataLarge() const { return live >= quota / 10 * 7; }
  /// Whether writes may cross the quota, because compacting will make room.
  bool Stretches() const { return may_compact && live < quota; }
};

// History is everybody's, so the settings of most voters count, not those of one member.
int64_t QuotaOf(const health::ClusterHealth& health);
inline bool AllowsCompaction(const health::Profile& profile) {
  return profile.maintains_space && !profile.has_retention;
}
/// Who has not told yet is taken to agree with the observer.
bool DoMostAllowCompaction(const health::ClusterHealth& health);

/// The revision to compact to.
std::optional<int64_t> DecideCompaction(const Space& space);
/// What a compaction that was decided at `before` has left. Writes that came while it ran do not count: it
/// could not take them, and the next one can.
int64_t LeftByCompaction(const Space& before, int64_t in_use, int64_t revision);
/// `sizes_after`: of each member's file, after it was last defragmented.
const health::MemberHealth* DecideDefragmentation(const health::ClusterHealth& health,
                                                  const std::map<MemberId, int64_t>& sizes_after);
/// A NOSPACE alarm whose member has room again.
std::optional<health::Alarm> DecideRoom(const health::ClusterHealth& health, const Space& space);

}  // namespace kvorum::maintenance
