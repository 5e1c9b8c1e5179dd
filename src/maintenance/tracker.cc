#include "maintenance/tracker.h"

#include <algorithm>

#include "base/planted_bug.h"

namespace kvorum::maintenance {
namespace {

constexpr size_t kMarks = 256;

}  // namespace

void Tracker::Sample(MonotonicTime now, uint64_t committed_index) {
  if (!marks_.empty() && committed_index <= marks_.back().committed_index) return;
  marks_.push_back({.time = now, .committed_index = committed_index});
  if (marks_.size() > kMarks) marks_.pop_front();
}

bool Tracker::KeepsUp(const health::MemberHealth& member, MonotonicTime now) const {
  if (!member.is_well() || !member.report || member.report->is_starting ||
      member.report->leader == MemberId(0))
    return false;
  const uint64_t applied = member.report->applied_index;
  if (applied >= member.asked_at_index) return true;
  // Since when it lacks an entry, and when it was asked.
  const auto lacks = std::ranges::upper_bound(marks_, applied, {}, &Mark::committed_index);
  const auto asked = std::ranges::lower_bound(marks_, member.asked_at_index, {}, &Mark::committed_index);
  if (lacks == marks_.begin() || lacks == marks_.end()) return lacks != marks_.begin();
  // Where nothing has been written since, the marks do not show how much time has passed.
  return (asked == marks_.end() || std::next(asked) == marks_.end() ? now : asked->time) - lacks->time <=
         max_lag_;
}

Tracks Tracker::Update(const health::ClusterHealth& health, MonotonicTime now) {
  if (std::exchange(term_, health.local.report.term) != health.local.report.term) since_.clear();
  std::erase_if(since_, [&health](const auto& one) { return health.Find(one.first) == nullptr; });
  const auto follow = [now](std::optional<MonotonicTime>& since, bool holds) {
    since = holds ? std::optional(since.value_or(now)) : std::nullopt;
    return holds ? Track::Span(now - *since) : std::nullopt;
  };
  Tracks tracks;
  for (const health::MemberHealth& member : health.members) {
    Since& since = since_[member.id];
    const bool is_silent = IsPlanted(PlantedBug::kLoaderIsDead) ? !KeepsUp(member, now)
                                                                : !member.answers && !member.connected_for;
    if (member.answers && member.report) since.voters = member.profile().voters;
    tracks[member.id] = {.silent = follow(since.silent, is_silent),
                         .unwell = follow(since.unwell, !member.is_well()),
                         .steady = follow(since.steady, KeepsUp(member, now)),
                         .voters = since.voters};
  }
  return tracks;
}

}  // namespace kvorum::maintenance
