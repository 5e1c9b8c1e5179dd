#include "server/cpu_metrics.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "base/control_group.h"
#include "base/vital_metrics.h"

namespace kvorum::server {
namespace {

constexpr std::chrono::milliseconds kProbeInterval(200);

std::chrono::nanoseconds ThreadCpuTime() {
  timespec time{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

/// On the executor. The time that the thread has computed is no delay, so that overload stays a cause of its
/// own.
void ProbeDelay(Executor* executor, metrics::Histogram* delays) {
  const MonotonicTime due = executor->clock().Now() + kProbeInterval;
  executor->PostAfter(kProbeInterval, [=, used = ThreadCpuTime()] {
    delays->Observe(
        std::max<std::chrono::nanoseconds>(executor->clock().Now() - due - (ThreadCpuTime() - used), {}));
    ProbeDelay(executor, delays);
  });
}

struct Throttling {
  double periods = 0;
  double throttled_periods = 0;
};

/// Of the group that was throttled most often.
Throttling ReadThrottling(const std::vector<std::filesystem::path>& folders) {
  Throttling worst;
  for (const std::filesystem::path& folder : folders) {
    Throttling group;
    std::ifstream file(folder / "cpu.stat");
    std::string name;
    for (double value = 0; file >> name >> value;) {
      if (name == "nr_periods") group.periods = value;
      if (name == "nr_throttled") group.throttled_periods = value;
    }
    if (group.throttled_periods > worst.throttled_periods || worst.periods == 0) worst = group;
  }
  return worst;
}

}  // namespace

void PublishCpuMetrics(std::span<Executor* const> executors, metrics::Registry* metrics) {
  constexpr double kFirstBucket = 0.001;
  constexpr size_t kBuckets = 7;
  metrics::Histogram& delays =
      metrics->NewHistogram(metrics::vital::kThreadDelays,
                            "How late the threads for clients and members ran, apart from their own work.",
                            kFirstBucket, 4, kBuckets);
  for (Executor* const executor : executors)
    executor->Post([executor, &delays] { ProbeDelay(executor, &delays); });
  const std::vector<std::filesystem::path> folders = ControlGroupFolders("", "cpu");
  metrics->NewGaugeCallback(
      metrics::vital::kCpuPeriods, "The periods of the control group's CPU quota in which the group has run.",
      [folders] { return ReadThrottling(folders).periods; }, metrics::Declared::kCounter);
  metrics->NewGaugeCallback(
      metrics::vital::kThrottledPeriods, "The periods in which the control group has used up its CPU quota.",
      [folders] { return ReadThrottling(folders).throttled_periods; }, metrics::Declared::kCounter);
}

}  // namespace kvorum::server
