#include "maintenance/auto_compaction.h"

#include <algorithm>

#include "base/planted_bug.h"

namespace kvorum::maintenance {
namespace {

constexpr std::chrono::nanoseconds kLongestInterval = std::chrono::hours(1);
constexpr std::chrono::nanoseconds kShortestStep = std::chrono::milliseconds(1);
constexpr int kStepsPerInterval = 10;

}  // namespace

AutoCompaction::AutoCompaction(const Retention& retention) : retention_(retention) {
  if (by_age()) {
    interval_ = std::min(retention.period, kLongestInterval);
    step_ = std::max(interval_ / kStepsPerInterval, kShortestStep);
    samples_kept_ = static_cast<size_t>(retention.period / step_) + 1;
  } else if (retention.revisions != 0) {
    step_ = retention.revisions_interval;
  }
}

void AutoCompaction::Sample(int64_t current_revision) {
  samples_.push_back(current_revision);
  if (samples_.size() > samples_kept_) samples_.pop_front();
}

std::optional<int64_t> AutoCompaction::Decide(MonotonicTime now) const {
  if (samples_.size() < samples_kept_ || (last_time_ && now - *last_time_ < interval_)) return std::nullopt;
  int64_t revision = by_age() ? samples_.front() : samples_.back() - retention_.revisions;
  if (IsPlanted(PlantedBug::kRetentionIgnored)) revision = samples_.back();
  if (revision <= 0 || revision == last_revision_) return std::nullopt;
  return revision;
}

void AutoCompaction::OnCompacted(int64_t revision, MonotonicTime now) {
  last_revision_ = revision;
  last_time_ = now;
}

}  // namespace kvorum::maintenance
