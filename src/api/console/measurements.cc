#include "api/console/measurements.h"

#include <algorithm>
#include <cmath>

namespace kvorum::console {
namespace {

constexpr double kPercentile = 0.99;

/// Rounds to three significant digits, which suffice for a plot and keep the JSON short.
float Rounded(double value) {
  if (value == 0) return 0;
  const double scale = std::pow(10, 2 - std::floor(std::log10(std::abs(value))));
  return static_cast<float>(std::round(value * scale) / scale);
}

}  // namespace

void MeasurementRing::Add(int64_t unix_seconds, const Sample& sample) {
  absl::MutexLock lock(&mutex_);
  samples_[count_++ % kSamples] = sample;
  last_ = unix_seconds;
}

kvorumpb::Measurements MeasurementRing::Since(int64_t unix_seconds) const {
  absl::MutexLock lock(&mutex_);
  kvorumpb::Measurements result;
  result.set_last_unix_seconds(last_);
  result.set_interval_seconds(kInterval.count());
  const int64_t newer = (last_ - unix_seconds + kInterval.count() / 2) / kInterval.count();
  const size_t wanted =
      std::min({count_, kSamples, static_cast<size_t>(std::clamp<int64_t>(newer, 0, kSamples))});
  for (size_t i = count_ - wanted; i < count_; ++i) {
    const Sample& sample = samples_[i % kSamples];
    result.add_requests_per_second(sample.requests_per_second);
    result.add_request_milliseconds(sample.request_milliseconds);
    result.add_sync_milliseconds(sample.sync_milliseconds);
    result.add_entries_behind(sample.entries_behind);
    result.add_database_megabytes(sample.database_megabytes);
  }
  return result;
}

Sampler::Sampler(member::Member* member, metrics::Registry* metrics)
    : member_(*member),
      handled_(metrics->NewCounterFamily("grpc_server_handled_total", "", {})),
      requests_(metrics->NewHistogramFamily("etcd_server_request_duration_seconds", "", {}, 1, 2, 1)),
      syncs_(metrics->NewHistogram("etcd_disk_wal_fsync_duration_seconds", "", 1, 2, 1)) {}

void Sampler::Sum(const metrics::Histogram& histogram, Counts* counts) {
  const metrics::Histogram::Snapshot read = histogram.Read();
  counts->bounds = read.bounds;
  counts->cumulative.resize(read.cumulative.size());
  for (size_t i = 0; i < read.cumulative.size(); ++i) counts->cumulative[i] += read.cumulative[i];
}

float Sampler::Percentile(const Counts& before, const Counts& now) {
  const auto seen = [&](size_t i) {
    return static_cast<double>(now.cumulative[i] - (i < before.cumulative.size() ? before.cumulative[i] : 0));
  };
  if (now.cumulative.empty() || seen(now.cumulative.size() - 1) == 0) return 0;
  const double wanted = kPercentile * seen(now.cumulative.size() - 1);
  for (size_t i = 0; i < now.bounds.size(); ++i) {
    if (seen(i) < wanted) continue;
    const double below = i == 0 ? 0 : seen(i - 1);
    const double from = i == 0 ? 0 : now.bounds[i - 1];
    return Rounded(1000 * (from + (now.bounds[i] - from) * (wanted - below) / (seen(i) - below)));
  }
  return Rounded(1000 * now.bounds.back());
}

MeasurementRing::Sample Sampler::Take(std::chrono::duration<double> since_last) {
  uint64_t handled = 0;
  handled_.ForEach(
      [&](const metrics::LabelValues&, const metrics::Counter& counter) { handled += counter.value(); });
  Counts requests;
  requests_.ForEach(
      [&](const metrics::LabelValues&, const metrics::Histogram& histogram) { Sum(histogram, &requests); });
  Counts syncs;
  Sum(syncs_, &syncs);
  const member::MemberStatus status = member_.status();
  const uint64_t behind = status.committed_index - std::min(status.committed_index, status.applied_index);
  const MeasurementRing::Sample sample{
      .requests_per_second =
          Rounded(static_cast<double>(handled - last_handled_) / std::max(since_last.count(), 0.001)),
      .request_milliseconds = Percentile(last_requests_, requests),
      .sync_milliseconds = Percentile(last_syncs_, syncs),
      .entries_behind = static_cast<float>(behind),
      .database_megabytes = Rounded(static_cast<double>(member_.database().sizes().total_bytes) / (1 << 20)),
  };
  last_handled_ = handled;
  last_requests_ = std::move(requests);
  last_syncs_ = std::move(syncs);
  return sample;
}

}  // namespace kvorum::console
