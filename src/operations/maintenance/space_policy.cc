#include "operations/maintenance/space_policy.h"

#include <algorithm>

#include "base/check.h"
#include "base/planted_bug.h"
#include "node/health/cluster_settings.h"
#include "store/apply/quota.h"

namespace kvorum::maintenance {
namespace {

int64_t Percent(int64_t bytes, int percent) { return bytes / 100 * percent; }

/// In percent of the quota, except for `rest_divisor`.
struct CompactionLimits {
  int start;         ///< compact once this much is in use
  int goal;          ///< the use that a compaction aims for
  int rest_divisor;  ///< history keeps at least the space that live data leaves, divided by this
  int tolerance;     ///< compact again without new writes if this much more history remains than was meant to
};
/// Starts before the warning at 80%.
constexpr CompactionLimits kUsualLimits{.start = 70, .goal = 55, .rest_divisor = 4, .tolerance = 25};
/// Starts as late as is safe: from 90%, a member with a strict quota may refuse writes (apply::Quota::Fits).
constexpr CompactionLimits kKubernetesLimits{.start = 85, .goal = 75, .rest_divisor = 2, .tolerance = 10};

/// Returns the member's report if the member has a quota, and either is maintained or lets its database grow
/// while the leader compacts. Otherwise returns null.
const health::Report* ReportOf(const health::ClusterHealth& health, const health::MemberHealth* member,
                               bool leader_compacts = false) {
  if (member == nullptr || !member->report || member->report->quota_bytes <= 0) return nullptr;
  return health::MaintainsSpace(health, *member) || (leader_compacts && member->profile().is_reported)
             ? &*member->report
             : nullptr;
}

}  // namespace

int64_t ExcessHistory(const Space& space) {
  const CompactionLimits& limits = space.is_kubernetes ? kKubernetesLimits : kUsualLimits;
  const int64_t live = space.live.value_or(0);
  return space.in_use - live -
         std::max({Percent(space.quota, limits.goal) - live, (space.quota - live) / limits.rest_divisor,
                   int64_t{0}});
}

std::optional<int64_t> DecideCompaction(const Space& space) {
  const int64_t revisions = space.revision - std::max<int64_t>(space.compacted, 1);
  const CompactionLimits& limits = space.is_kubernetes ? kKubernetesLimits : kUsualLimits;
  if (!space.may_compact || !space.live || revisions <= 0 ||
      space.in_use < Percent(space.quota, limits.start))
    return std::nullopt;
  // No compaction would make the data fit, and the quota may be a mistake.
  if (*space.live > space.quota) return std::nullopt;
  if (IsPlanted(PlantedBug::kHistoryKept)) return std::nullopt;
  const int64_t history = space.in_use - *space.live;
  const int64_t kept = history - ExcessHistory(space);
  const bool is_over = space.in_use >= space.quota;
  const bool has_grown = space.in_use >= space.in_use_after + Percent(space.quota, 5);
  const bool fell_short =
      !space.took_all && (is_over || history >= kept + Percent(space.quota, limits.tolerance));
  if (history <= kept || !(has_grown || fell_short || space.has_alarm)) return std::nullopt;
  // Assume that all revisions have the same size. If they do not, another compaction follows.
  const double share =
      std::max(1 - static_cast<double>(kept) / static_cast<double>(history), is_over ? 0.5 : 0.1);
  const int64_t target = space.revision - static_cast<int64_t>((1 - share) * static_cast<double>(revisions));
  KVORUM_CHECK(target > space.compacted && target <= space.revision, "compacting to {}", target);
  if (!space.held || target <= *space.held) return target;
  return *space.held > space.compacted ? space.held : std::nullopt;
}

int64_t LeftByCompaction(const Space& before, int64_t in_use, int64_t revision) {
  const int64_t bytes_a_revision =
      (before.in_use - before.live.value_or(0)) / std::max<int64_t>(before.revision - before.compacted, 1);
  return std::clamp<int64_t>(in_use - (revision - before.revision) * bytes_a_revision, 0, before.in_use);
}

const health::MemberHealth* DecideDefragmentation(const health::ClusterHealth& health, const Space& space,
                                                  const std::map<MemberId, Defragmented>& last,
                                                  MonotonicTime now) {
  const auto is_busy = [](const health::MemberHealth& member) {
    return member.report && member.report->is_defragmenting;
  };
  if (std::ranges::any_of(health.members, is_busy)) return nullptr;
  const health::MemberHealth* chosen = nullptr;
  for (const health::MemberHealth& member : health.members) {
    const health::Report* const report = ReportOf(health, &member);
    const Defragmented before = last.contains(member.id) ? last.at(member.id) : Defragmented{};
    if (report == nullptr || !member.is_healthy() || now < before.not_before) continue;
    const int64_t quota = report->quota_bytes;
    const int64_t size = report->database_bytes;
    const int64_t free = size - report->database_bytes_in_use;
    // Nearly empty pages count as in use, so only a defragmentation shows how much space they waste. Pinned
    // history does fill its pages.
    const bool has_grown = !space.held && size >= before.size + Percent(quota, 10);
    const bool is_due = (size >= Percent(quota, 80) && free >= Percent(quota, 15)) ||
                        (size >= quota && has_grown) || (free >= size / 2 && free >= Percent(quota, 25));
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
    if (report->database_bytes_in_use < Percent(limit, 85) && report->database_bytes < Percent(limit, 120))
      return alarm;
  }
  return std::nullopt;
}

}  // namespace kvorum::maintenance
