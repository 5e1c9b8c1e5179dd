#pragma once

#include <deque>
#include <utility>

#include "base/clock.h"
#include "base/metrics.h"

namespace kvorum::health {

/// What a member has seen during the last minutes. The windows are those of monitoring/alerts.yml.
struct Trends {
  double leader_changes = 0;    ///< in 15 minutes
  double failed_proposals = 0;  ///< per second: the lower rate of the last two periods of 5 minutes
  double round_trip =
      0;  ///< in seconds: the lower of those periods' 99th percentiles, over all other members
  double disk_bytes_lost = 0;  ///< per second, during the last hour
};

/// The metrics behind Trends.
struct TrendReadings {
  double leader_changes = 0;
  double failed_proposals = 0;
  metrics::Histogram::Snapshot round_trips{};
  double free_disk_bytes = 0;
};

class TrendHistory {
 public:
  Trends Add(const TrendReadings& now, MonotonicTime time);

 private:
  std::deque<std::pair<MonotonicTime, TrendReadings>> past_;  // oldest first
};

}  // namespace kvorum::health
