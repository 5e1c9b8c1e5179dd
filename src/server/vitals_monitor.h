#pragma once

#include "base/executor.h"
#include "base/metrics.h"
#include "base/periodic.h"
#include "node/health/health_poller.h"
#include "node/health/samples.h"

namespace kvorum::server {

/// Keeps the health::Vitals in this member's report up to date, from the member's own metrics.
class VitalsMonitor {
 public:
  /// Borrows everything, and starts at once. `executor` must have stopped before the monitor is destroyed.
  VitalsMonitor(const metrics::Registry* metrics, health::HealthPoller* health, Executor* executor)
      : metrics_(*metrics),
        health_(*health),
        executor_(*executor),
        timer_(executor, kInterval, [this] { Measure(); }) {
    executor_.Post([this] {
      Measure();
      timer_.Start();
    });
  }

 private:
  static constexpr std::chrono::seconds kInterval{2};

  void Measure() {
    const health::Samples now(metrics_.Text(health::VitalMetrics()));
    health_.SetVitals(history_.Add(now, executor_.clock().Now(), executor_.clock().WallNow()));
  }

  const metrics::Registry& metrics_;
  health::HealthPoller& health_;
  Executor& executor_;
  // Owned by the executor.
  Periodic timer_;
  health::VitalsHistory history_;
};

}  // namespace kvorum::server
