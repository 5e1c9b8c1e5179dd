#include "operations/maintenance/auto_compaction.h"

#include <algorithm>
#include <iterator>

#include "base/planted_bug.h"

namespace kvorum::maintenance {
namespace {

constexpr std::chrono::nanoseconds kMaxInterval = std::chrono::hours(1);
constexpr int kStepsPerInterval = 10;
constexpr int kAgesPerPeriod = 32;
/// Keeps the arithmetic on times from overflowing.
constexpr std::chrono::nanoseconds kMaxAge = std::chrono::years(100);

}  // namespace

std::chrono::nanoseconds AutoCompaction::interval() const {
  return by_age() ? std::min(retention_.period, kMaxInterval) : std::chrono::nanoseconds(0);
}

bool AutoCompaction::Sample(const Retention& retention, MonotonicTime now, int64_t current_revision) {
  retention_ = retention;
  if (!by_age()) applied_by_.clear();
  if (!by_age() && retention.revisions == 0) return false;
  const std::chrono::nanoseconds step =
      by_age() ? interval() / kStepsPerInterval : retention.revisions_interval;
  if ((sampled_at_ || !by_age()) && now - sampled_at_.value_or(started_) < step) return false;
  sampled_at_ = now;
  sampled_revision_ = current_revision;
  if (by_age()) Add(current_revision, now);
  DropExpired(now);
  return true;
}

void AutoCompaction::Add(int64_t revision, MonotonicTime time) {
  // A sample also speaks for all earlier revisions.
  const auto later = applied_by_.lower_bound(revision);
  if (later != applied_by_.end() && later->second <= time) return;
  const auto added = applied_by_.insert_or_assign(later, revision, time);
  while (added != applied_by_.begin() && std::prev(added)->second >= time)
    applied_by_.erase(std::prev(added));
}

void AutoCompaction::DropExpired(MonotonicTime now) {
  while (by_age() && applied_by_.size() > 1 &&
         now - std::next(applied_by_.begin())->second >= retention_.period)
    applied_by_.erase(applied_by_.begin());
}

health::RevisionAges AutoCompaction::Ages(MonotonicTime now) const {
  // Until the first Sample, the period is unknown, and all learned ages are kept.
  const std::chrono::nanoseconds max_age = by_age() ? retention_.period : kMaxAge;
  health::RevisionAges ages;
  for (const auto& [revision, time] : applied_by_) {
    const std::chrono::nanoseconds age = std::min(now - time, max_age);
    if (age == max_age) ages.clear();  // only the newest expired revision matters
    if (ages.size() < 2 || ages.back().age - age >= retention_.period / kAgesPerPeriod)
      ages.push_back({.revision = revision, .age = age});
  }
  return ages;
}

void AutoCompaction::Learn(const health::RevisionAges& ages, MonotonicTime now, int64_t current_revision) {
  // After a forced start, the revisions that this member had not applied are used again.
  for (const health::RevisionAge& sample : ages)
    Add(std::min(sample.revision, current_revision), now - std::clamp(sample.age, {}, kMaxAge));
}

std::optional<int64_t> AutoCompaction::Decide(MonotonicTime now) const {
  if (last_time_ && now - *last_time_ < interval()) return std::nullopt;
  int64_t revision = 0;
  if (by_age()) {
    const auto oldest = applied_by_.begin();
    if (oldest != applied_by_.end() && now - oldest->second >= retention_.period) revision = oldest->first;
  } else if (retention_.revisions != 0) {
    revision = sampled_revision_ - retention_.revisions;
  }
  if (IsPlanted(PlantedBug::kRetentionIgnored)) revision = sampled_revision_;
  if (revision <= 0 || revision == last_revision_) return std::nullopt;
  return revision;
}

void AutoCompaction::OnCompacted(int64_t revision, MonotonicTime now) {
  last_revision_ = revision;
  last_time_ = now;
}

}  // namespace kvorum::maintenance
