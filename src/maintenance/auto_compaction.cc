#include "maintenance/auto_compaction.h"

#include <algorithm>

#include "base/planted_bug.h"

namespace kvorum::maintenance {
namespace {

constexpr std::chrono::nanoseconds kLongestInterval = std::chrono::hours(1);
constexpr int kStepsPerInterval = 10;

}  // namespace

std::chrono::nanoseconds AutoCompaction::interval() const {
  return by_age() ? std::min(retention_.period, kLongestInterval) : std::chrono::nanoseconds(0);
}

bool AutoCompaction::Sample(const Retention& retention, MonotonicTime now, int64_t current_revision) {
  retention_ = retention;
  if (!by_age() && retention.revisions == 0) return false;
  const std::chrono::nanoseconds step =
      by_age() ? interval() / kStepsPerInterval : retention.revisions_interval;
  if (samples_.empty() ? !by_age() && now - started_ < step : now - samples_.back().time < step) return false;
  samples_.push_back({now, current_revision});
  while (samples_.size() > 1 && now - samples_[1].time >= retention.period) samples_.pop_front();
  return true;
}

std::optional<int64_t> AutoCompaction::Decide(MonotonicTime now) const {
  if (samples_.empty() || (last_time_ && now - *last_time_ < interval())) return std::nullopt;
  int64_t revision = 0;
  if (by_age()) {
    const bool is_sampled = now - samples_.front().time >= retention_.period;
    revision = is_sampled ? samples_.front().revision
                          : std::min(stored_(retention_.period).value_or(0), samples_.front().revision);
  } else if (retention_.revisions != 0) {
    revision = samples_.back().revision - retention_.revisions;
  }
  if (IsPlanted(PlantedBug::kRetentionIgnored)) revision = samples_.back().revision;
  if (revision <= 0 || revision == last_revision_) return std::nullopt;
  return revision;
}

void AutoCompaction::OnCompacted(int64_t revision, MonotonicTime now) {
  last_revision_ = revision;
  last_time_ = now;
}

}  // namespace kvorum::maintenance
