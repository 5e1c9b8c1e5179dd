#include "node/health/latency.h"

namespace kvorum::health {
namespace {

double CountBetween(const LatencyReadings::Histogram& before, const LatencyReadings::Histogram& now) {
  return static_cast<double>(now.Since(before).count());
}

double MeanBetween(const LatencyReadings::Histogram& before, const LatencyReadings::Histogram& now) {
  const double count = CountBetween(before, now);
  return count == 0 ? 0 : now.Since(before).sum / count;
}

Stages StagesBetween(const LatencyReadings::ByStage& before, const LatencyReadings::ByStage& now) {
  return {.admission = MeanBetween(before[0], now[0]),
          .wal = MeanBetween(before[1], now[1]),
          .replication = MeanBetween(before[2], now[2]),
          .apply = MeanBetween(before[3], now[3])};
}

}  // namespace

Latency LatencyBetween(const LatencyReadings& before, const LatencyReadings& now) {
  const double periods = now.cpu_periods - before.cpu_periods;
  return {.reads = CountBetween(before.reads, now.reads),
          .mean_read = MeanBetween(before.reads, now.reads),
          .writes = CountBetween(before.writes[0], now.writes[0]),
          .mean_write = StagesBetween(before.writes, now.writes),
          .slow_requests = CountBetween(before.slow[0], now.slow[0]),
          .mean_slow = StagesBetween(before.slow, now.slow),
          .large_requests = CountBetween(before.large, now.large),
          .mean_large = MeanBetween(before.large, now.large),
          .thread_delay = MeanBetween(before.thread_delays, now.thread_delays),
          .throttled_share = periods > 0 ? (now.throttled_periods - before.throttled_periods) / periods : 0};
}

}  // namespace kvorum::health
