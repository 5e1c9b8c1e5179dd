#include "operations/maintenance/tracker.h"

#include <utility>

#include "base/planted_bug.h"

namespace kvorum::maintenance {

/// This many restarts without a recovery count as a crash loop, however quickly the member returns.
constexpr int kCrashLoop = 3;
/// Reports have the start time in whole seconds, so a second start within that second goes unnoticed.
constexpr std::chrono::seconds kStartResolution(1);

bool Tracker::KeepsUp(const health::MemberHealth& member, Since& since) const {
  if (!member.is_healthy() || !member.report || member.report->is_starting ||
      member.report->leader == MemberId(0))
    return false;
  if (member.report->applied_index >= since.owed_index) {
    since.owed_index = member.report->committed_index;
    since.owed_at = member.asked_at;
  }
  return member.asked_at - since.owed_at <= max_lag_;
}

Tracks Tracker::Update(const health::ClusterHealth& health, MonotonicTime now) {
  if (std::exchange(term_, health.local.report.term) != health.local.report.term) since_.clear();
  std::erase_if(since_, [&health](const auto& entry) { return health.Find(entry.first) == nullptr; });
  const auto follow = [now](std::optional<MonotonicTime>& since, bool holds) {
    since = holds ? std::optional(since.value_or(now)) : std::nullopt;
    return holds ? Track::Span(now - *since) : std::nullopt;
  };
  Tracks tracks;
  for (const health::MemberHealth& member : health.members) {
    Since& since = since_[member.id];
    const bool keeps_up = KeepsUp(member, since);
    const bool is_heard = member.progress ? member.progress->is_heard : member.connected_for.has_value();
    const bool is_unreachable =
        IsPlanted(PlantedBug::kLoaderIsDead) ? !keeps_up : !member.answers && !is_heard;
    const bool has_restarted = member.report && since.started && since.started != member.report->started;
    if (member.report) since.started = member.report->started;
    since.restarts += has_restarted ? 1 : 0;
    const Track::Span healthy = follow(since.healthy, member.is_healthy() && !has_restarted);
    // Only a recent report proves that the member has not restarted again.
    if (healthy >= recovery_ &&
        (since.restarts == 0 ||
         (member.report && member.asked_at - *since.healthy >= recovery_ + kStartResolution))) {
      since.unhealthy.reset();
      since.restarts = 0;
    }
    tracks[member.id] = {
        .unreachable = follow(since.unreachable, is_unreachable),
        .unhealthy = healthy && since.restarts < kCrashLoop ? std::nullopt : follow(since.unhealthy, true),
        .steady = follow(since.steady, keeps_up)};
  }
  return tracks;
}

}  // namespace kvorum::maintenance
