#include "node/health/trends.h"

#include <algorithm>
#include <chrono>

namespace kvorum::health {

Trends TrendHistory::Add(const TrendReadings& now, MonotonicTime time) {
  using std::chrono::minutes;
  constexpr std::chrono::seconds kStep(30);
  constexpr minutes kPeriod(5);
  if (past_.empty() || time - past_.back().first >= kStep) past_.emplace_back(time, now);
  while (time - past_.front().first > minutes(60)) past_.pop_front();
  // The last readings that are at least that old, or else the oldest.
  const auto ago = [&](minutes age) -> const TrendReadings& {
    const auto later =
        std::ranges::upper_bound(past_, time - age, {}, [](const auto& one) { return one.first; });
    return (later == past_.begin() ? later : later - 1)->second;
  };
  Trends trends{.leader_changes = now.leader_changes - ago(3 * kPeriod).leader_changes};
  if (time - past_.front().first < 2 * kPeriod) return trends;
  const TrendReadings& first = ago(2 * kPeriod);
  const TrendReadings& second = ago(kPeriod);
  trends.failed_proposals = std::min(now.failed_proposals - second.failed_proposals,
                                     second.failed_proposals - first.failed_proposals) /
                            std::chrono::duration<double>(kPeriod).count();
  const auto slowest = [](const TrendReadings& from, const TrendReadings& to) {
    constexpr double kAlmostAll = 0.99;
    return to.round_trips.Since(from.round_trips).Quantile(kAlmostAll).value_or(0);
  };
  trends.round_trip = std::min(slowest(first, second), slowest(second, now));
  trends.disk_bytes_lost = (past_.front().second.free_disk_bytes - now.free_disk_bytes) /
                           std::chrono::duration<double>(time - past_.front().first).count();
  return trends;
}

}  // namespace kvorum::health
