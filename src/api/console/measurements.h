#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/metrics.h"
#include "node/member/member.h"
#include "proto/console.pb.h"

namespace kvorum::console {

/// A member's measurements of the last hour, in 360 samples of 20 bytes. Thread-safe.
class MeasurementRing {
 public:
  static constexpr std::chrono::seconds kInterval{10};
  static constexpr size_t kSamples = 360;

  struct Sample {
    float requests_per_second = 0;
    float request_milliseconds = 0;
    float sync_milliseconds = 0;
    float entries_behind = 0;
    float database_megabytes = 0;
  };

  void Add(int64_t unix_seconds, const Sample& sample);
  /// Returns the samples taken after `unix_seconds`.
  kvorumpb::Measurements Since(int64_t unix_seconds) const;

 private:
  mutable absl::Mutex mutex_;
  std::array<Sample, kSamples> samples_ ABSL_GUARDED_BY(mutex_);
  size_t count_ ABSL_GUARDED_BY(mutex_) = 0;  ///< samples ever added
  int64_t last_ ABSL_GUARDED_BY(mutex_) = 0;
};

/// Samples a member's metrics. Each sample covers the time since the previous one. Not thread-safe.
class Sampler {
 public:
  /// Borrowed.
  Sampler(member::Member* member, metrics::Registry* metrics);
  MeasurementRing::Sample Take(std::chrono::duration<double> since_last);

 private:
  struct Counts {
    std::vector<double> bounds;
    std::vector<uint64_t> cumulative;
  };
  static void Sum(const metrics::Histogram& histogram, Counts* counts);
  /// The 99th percentile of the observations between two counts, in milliseconds.
  static float Percentile(const Counts& before, const Counts& now);

  member::Member& member_;
  const metrics::Family<metrics::Counter>& handled_;
  const metrics::Family<metrics::Histogram>& requests_;
  const metrics::Histogram& syncs_;
  uint64_t last_handled_ = 0;
  Counts last_requests_;
  Counts last_syncs_;
};

}  // namespace kvorum::console
