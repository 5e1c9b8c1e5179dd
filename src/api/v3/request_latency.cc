#include "api/v3/request_latency.h"

#include <algorithm>
#include <string>

namespace kvorum::api_v3 {
namespace {

constexpr size_t kLargeRequestBytes = size_t{256} << 10U;
constexpr admission::Cost kLargeRequestCost = 10'000;

// From 0.25 ms to 4 s.
constexpr double kFirstStageBucket = 0.00025;
constexpr double kStageBucketFactor = 4;
constexpr size_t kStageBuckets = 8;

}  // namespace

RequestLatency::RequestLatency(metrics::Registry& registry, const replication::StageTimes* stage_times)
    : stage_times_(stage_times),
      slow_large_(registry.NewHistogram(metrics::vital::kSlowLargeRequests,
                                        "The duration of the slow requests that were large.",
                                        kFirstStageBucket, kStageBucketFactor, kStageBuckets)) {
  auto& writes =
      registry.NewHistogramFamily(metrics::vital::kWriteStages, "The time that writes spent in each stage.",
                                  {"stage"}, kFirstStageBucket, kStageBucketFactor, kStageBuckets);
  auto& slow = registry.NewHistogramFamily(metrics::vital::kSlowStages,
                                           "The time that slow reads and writes spent in each stage.",
                                           {"stage"}, kFirstStageBucket, kStageBucketFactor, kStageBuckets);
  for (size_t i = 0; i < writes_.size(); ++i) {
    const std::string stage(metrics::vital::kStages.at(i));
    writes_.at(i) = &writes.With({stage});
    slow_.at(i) = &slow.With({stage});
  }
}

void RequestLatency::Observe(const api_methods::Method& method, const Request& request) const {
  if (method.traits.key == api_methods::KeyPosition::kNowhere || method.traits.may_take_long) return;
  // For a read, the WAL takes no time, and applying is the read itself.
  MonotonicTime committed = request.ready;
  std::chrono::nanoseconds wal{0};
  MonotonicTime ready = request.ready;
  if (request.index == 0 && request.has_failed) {
    committed = request.end;
    if (request.awaited == Awaited::kNothing) ready = request.end;  // it never had its turn
  } else if (request.index != 0) {
    if (stage_times_ == nullptr) return;
    const replication::StageTimes::Times times = stage_times_->Of(request.index);
    if (!times.appended || !times.committed) return;
    committed = *times.committed;
    // The other members can commit an entry before this member's disk has synced.
    wal = std::min(times.durable.value_or(committed), committed) - *times.appended;
  }
  const std::array<std::chrono::nanoseconds, 4> stages = {ready - request.start - request.confirmation, wal,
                                                          request.confirmation + (committed - ready) - wal,
                                                          request.end - committed};
  for (size_t i = 0; i < stages.size(); ++i) {
    if (request.index != 0 || request.awaited == Awaited::kCommit) writes_.at(i)->Observe(stages.at(i));
    if (request.is_slow) slow_.at(i)->Observe(stages.at(i));
  }
  if (request.is_slow && (request.bytes >= kLargeRequestBytes || request.cost >= kLargeRequestCost))
    slow_large_.Observe(request.end - request.start);
}

}  // namespace kvorum::api_v3
