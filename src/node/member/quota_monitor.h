#pragma once

#include <atomic>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "store/quotas/enforcer.h"

namespace kvorum::member {

/// Surveys the prefix quotas again and again, for the metrics and the server log. The first survey also gives
/// the store's keys their sizes. Runs no task while there are no rules. Thread-safe.
class QuotaMonitor {
 public:
  /// Borrows everything. `executor` may wait for the disk, and must stop before the monitor is destroyed.
  QuotaMonitor(quotas::Enforcer* quotas, Executor* executor, metrics::Registry* metrics, Logger* logger);

  /// Begins a new survey soon, because the rules have changed.
  void Restart();
  void Stop() { is_stopped_.store(true); }

 private:
  void Step();
  void StepAfter(std::chrono::nanoseconds delay);
  void Publish(const std::vector<quotas::RuleUsage>& rules);

  quotas::Enforcer& quotas_;
  Executor& executor_;
  Logger& logger_;
  metrics::Gauge& rules_;
  metrics::Gauge& fullest_percent_;
  std::atomic<bool> is_stopped_{false};
  // Owned by the executor.
  std::optional<quotas::Survey> survey_;
  std::optional<Executor::TimerId> timer_;
  std::vector<std::string> nearly_full_rules_;  // the patterns, as of the last survey
};

}  // namespace kvorum::member
