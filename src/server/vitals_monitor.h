#pragma once

#include <map>
#include <string>
#include <utility>

#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/periodic.h"
#include "node/health/notice_board.h"
#include "node/health/problems.h"
#include "node/health/vitals.h"
#include "server/certificate_metrics.h"

namespace kvorum::server {

/// Keeps the health::Vitals in this member's report up to date, from the member's own metrics, and warns
/// of certificates that expire.
class VitalsMonitor {
 public:
  /// Borrows everything, and starts at once. `executor` must have stopped before the monitor is destroyed.
  VitalsMonitor(const metrics::Registry* metrics, const ProcessTls* tls, health::NoticeBoard* notices,
                Executor* executor, Logger* logger)
      : metrics_(*metrics),
        tls_(*tls),
        notices_(*notices),
        executor_(*executor),
        logger_(*logger),
        timer_(executor, kInterval, [this] { Measure(); }) {
    executor_.Post([this] {
      Measure();
      timer_.Start();
    });
  }

 private:
  static constexpr std::chrono::seconds kInterval{2};

  void Measure() {
    const health::Readings now = health::TakeReadings(metrics_, executor_.clock().WallNow());
    health::Vitals vitals = history_.Add(now, executor_.clock().Now());
    vitals.is_peer_issuer_valid = IsPeerIssuerValid(tls_, executor_.clock().WallNow());
    for (const auto& [kind, certificate] : vitals.certificates) WarnOfExpiry(kind, certificate);
    notices_.SetVitals(std::move(vitals));
  }

  /// Logs the problem when its text changes, which happens once a day.
  void WarnOfExpiry(const std::string& kind, const health::Vitals::Certificate& certificate) {
    const auto problem = health::FindCertificateProblem(kind, certificate, "this member");
    const std::string what = problem ? problem->what : "";
    if (std::exchange(warnings_[kind], what) == what || !problem) return;
    KVORUM_LOG(logger_, kWarn, "a certificate needs renewal", {"problem", what}, {"advice", problem->remedy});
  }

  const metrics::Registry& metrics_;
  const ProcessTls& tls_;
  health::NoticeBoard& notices_;
  Executor& executor_;
  Logger& logger_;
  // Owned by the executor.
  Periodic timer_;
  health::VitalsHistory history_;
  std::map<std::string, std::string> warnings_;  // by kind of certificate
};

}  // namespace kvorum::server
