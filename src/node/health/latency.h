#pragma once

#include <array>

#include "base/metrics.h"
#include "base/vital_metrics.h"

namespace kvorum::health {

/// Where a request spends its time, in seconds. The stages do not overlap.
struct Stages {
  double admission = 0;    ///< waiting for its turn, or for memory
  double wal = 0;          ///< until this member's disk has the entry
  double replication = 0;  ///< until the commit; for a read, until the leader's confirmation
  double apply = 0;        ///< until the response

  double total() const { return admission + wal + replication + apply; }
};

/// The requests for keys that one member has answered in a period. Times are in seconds.
struct Latency {
  double reads = 0;
  double mean_read = 0;
  double writes = 0;
  Stages mean_write{};
  /// Reads and writes that took longer than --warning-unary-request-duration, or than their client has
  /// waited.
  double slow_requests = 0;
  Stages mean_slow{};
  double large_requests = 0;  ///< of the slow ones
  double mean_large = 0;
  /// Requests were slow during much of the period, and not only in one moment, such as an election.
  bool is_lasting = false;
  double thread_delay = 0;  ///< how late the threads ran on average, which none of the other times includes
  double throttled_share = 0;  ///< of the periods of the CPU quota

  /// Clients wait for a member with this thread delay, however fast it answers what it has read.
  bool is_starved() const { return thread_delay >= 0.1; }
};

/// The histograms behind Latency, since the member started.
struct LatencyReadings {
  using Histogram = metrics::Histogram::Snapshot;
  using ByStage = std::array<Histogram, metrics::vital::kStages.size()>;
  Histogram reads{};
  ByStage writes{};
  ByStage slow{};
  Histogram large{};
  Histogram thread_delays{};
  double cpu_periods = 0;
  double throttled_periods = 0;
};

/// `Metrics` is metrics::Registry or Samples.
template <typename Metrics>
LatencyReadings TakeLatencyReadings(const Metrics& source) {
  namespace vital = metrics::vital;
  LatencyReadings readings{.reads = source.Distribution(vital::kRequests, "Range"),
                           .large = source.Distribution(vital::kSlowLargeRequests),
                           .thread_delays = source.Distribution(vital::kThreadDelays),
                           .cpu_periods = source.Values(vital::kCpuPeriods)[""],
                           .throttled_periods = source.Values(vital::kThrottledPeriods)[""]};
  for (size_t i = 0; i < vital::kStages.size(); ++i) {
    readings.writes.at(i) = source.Distribution(vital::kWriteStages, vital::kStages.at(i));
    readings.slow.at(i) = source.Distribution(vital::kSlowStages, vital::kStages.at(i));
  }
  return readings;
}

/// Leaves `is_lasting` false.
Latency LatencyBetween(const LatencyReadings& before, const LatencyReadings& now);

}  // namespace kvorum::health
