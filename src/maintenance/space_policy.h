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
};

// History is everybody's, so the settings of most voters count, not those of one member.
int64_t QuotaOf(const health::ClusterHealth& health);
/// Whether most voters have --auto-maintenance and no retention.
enum class Consent : uint8_t {
  kGiven,
  kRefused,
  kUndecided,  ///< it depends on voters that have not told, so no history is taken by either rule
};
Consent ConsentToCompaction(const health::ClusterHealth& health);

/// The revision to compact to.
std::optional<int64_t> DecideCompaction(const Space& space);
/// What a compaction that was decided at `before` has left. Writes that came while it ran do not count: it
/// could not take them, and the next one can.
int64_t LeftByCompaction(const Space& before, int64_t in_use, int64_t revision);
/// A member's last defragmentation.
struct Defragmented {
  int64_t size = 0;            ///< of its file afterwards
  MonotonicTime not_before{};  ///< the next one
};
const health::MemberHealth* DecideDefragmentation(const health::ClusterHealth& health, const Space& space,
                                                  const std::map<MemberId, Defragmented>& last,
                                                  MonotonicTime now);
/// A NOSPACE alarm whose member has room again.
std::optional<health::Alarm> DecideRoom(const health::ClusterHealth& health, const Space& space);

}  // namespace kvorum::maintenance
