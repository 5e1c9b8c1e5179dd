#include "operations/maintenance/space_policy.h"

#include <algorithm>

#include "base/planted_bug.h"
#include "node/health/cluster_settings.h"
#include "store/apply/quota.h"

namespace kvorum::maintenance {
namespace {

int64_t Percent(int64_t bytes, int percent) { return bytes / 100 * percent; }

/// An alarm stays until its member uses less than this share of its limit.
constexpr int kDisarmPercent = 85;

/// In percent of the quota, except for `rest_divisor`.
struct CompactionLimits {
  int start;         ///< compact once this much is in use
  int goal;          ///< the use that a compaction aims for
  int rest_divisor;  ///< history keeps at least the space that live data leaves, divided by this
};
/// Starts before the warning at 80%.
constexpr CompactionLimits kUsualLimits{.start = 70, .goal = 55, .rest_divisor = 4};
/// Starts late, because the API server expects recent history.
constexpr CompactionLimits kKubernetesLimits{.start = 85, .goal = 75, .rest_divisor = 2};

/// Returns the member's report if the member has a quota, and either is maintained or lets its database grow
/// while the leader compacts. Otherwise returns null.
const health::Report* ReportOf(const health::ClusterHealth& health, const health::MemberHealth* member,
                               bool leader_compacts = false) {
  if (member == nullptr || !member->report || member->report->quota_bytes <= 0) return nullptr;
  return health::MaintainsSpace(health, *member) || (leader_compacts && member->profile().is_reported)
             ? &*member->report
             : nullptr;
}

/// The bytes of history that a compaction should free now; 0 if no compaction is due.
int64_t ExcessHistory(const Space& space, int64_t live, int64_t history) {
  const CompactionLimits& limits = space.is_kubernetes ? kKubernetesLimits : kUsualLimits;
  if (!space.may_compact || space.revision <= std::max<int64_t>(space.compacted, 1) ||
      (space.held && *space.held <= space.compacted))
    return 0;
  if (live + history < Percent(space.quota, limits.start)) return 0;
  // No compaction would make the data fit, and the quota may be a mistake.
  if (live > space.quota || IsPlanted(PlantedBug::kHistoryKept)) return 0;
  const int64_t kept =
      std::max(Percent(space.quota, limits.goal) - live, (space.quota - live) / limits.rest_divisor);
  const bool is_urgent = space.has_alarm || live + history >= space.quota;
  const int64_t min_excess =
      is_urgent ? 1 : std::clamp(kept / 2, Percent(space.quota, 1), Percent(space.quota, 5));
  return history - kept >= min_excess ? history - kept : 0;
}

}  // namespace

bool MayNeedCompaction(const Space& space) {
  return space.live && ExcessHistory(space, *space.live, space.in_use - *space.live) > 0;
}

std::optional<int64_t> DecideCompaction(const Space& space, const member::SpaceUse& use) {
  const int64_t excess = ExcessHistory(space, use.live_bytes, use.history_bytes);
  if (excess == 0) return std::nullopt;
  const int64_t target = std::min(use.RevisionThatFrees(excess), space.held.value_or(INT64_MAX));
  return target > space.compacted ? std::optional(target) : std::nullopt;
}

const health::MemberHealth* DecideDefragmentation(const health::ClusterHealth& health,
                                                  const std::map<MemberId, MonotonicTime>& not_before,
                                                  MonotonicTime now) {
  const auto is_busy = [](const health::MemberHealth& member) {
    return member.report && member.report->is_defragmenting;
  };
  if (std::ranges::any_of(health.members, is_busy)) return nullptr;
  const health::MemberHealth* chosen = nullptr;
  for (const health::MemberHealth& member : health.members) {
    const health::Report* const report = ReportOf(health, &member);
    const bool must_wait = not_before.contains(member.id) && now < not_before.at(member.id);
    if (report == nullptr || !member.is_healthy() || must_wait) continue;
    const int64_t quota = report->quota_bytes;
    const int64_t size = report->database_bytes;
    const int64_t free = size - report->database_bytes_in_use;
    const bool is_due = (size >= Percent(quota, 80) && free >= Percent(quota, 15)) ||
                        (free >= size / 2 && free >= Percent(quota, 25));
    if (is_due && (chosen == nullptr || size > chosen->report->database_bytes)) chosen = &member;
  }
  return chosen;
}

std::optional<health::Alarm> DecideNoSpaceDisarm(const health::ClusterHealth& health, const Space& space) {
  for (const health::Alarm& alarm : health.alarms) {
    // An unreachable member must not block writes for the others, and can raise the alarm again later.
    const health::MemberHealth* const owner = health.Find(alarm.member);
    const health::Report* const report = ReportOf(
        health, owner != nullptr && owner->answers ? owner : health.Find(health.local.id), space.may_compact);
    if (alarm.name != "NOSPACE" || report == nullptr) continue;
    if (space.may_compact && (!space.live || *space.live >= Percent(space.quota, 95))) continue;
    const int64_t limit = space.may_compact && !space.is_paused ? apply::Quota::Stretched(report->quota_bytes)
                                                                : report->quota_bytes;
    if (report->database_bytes_in_use < Percent(limit, kDisarmPercent) &&
        report->database_bytes < Percent(limit, 120))
      return alarm;
  }
  return std::nullopt;
}

}  // namespace kvorum::maintenance
