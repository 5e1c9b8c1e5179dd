#include "api/v3/older_clients.h"

#include <chrono>

#include "base/vital_metrics.h"

namespace kvorum::api_v3 {

OlderClients::OlderClients(const Clock* clock, metrics::Registry* metrics)
    : clock_(*clock),
      calls_(metrics->NewCounter(metrics::vital::kOlderClientCalls,
                                 "Member lists given to callers without a valid login.")),
      idle_since_(clock->Now()) {
  metrics->NewGaugeCallback(
      metrics::vital::kOlderClientsIdle,
      "Time since a caller without a valid login last got the member list, or since the member started.",
      [this] { return IdleSeconds(); });
}

void OlderClients::Record(std::string_view remote) {
  const std::string_view address = remote.substr(0, remote.rfind(':'));
  calls_.Add();
  const absl::MutexLock lock(&mutex_);
  idle_since_ = clock_.Now();
  std::erase(addresses_, address);
  if (addresses_.size() == kMaxAddresses) addresses_.pop_back();
  addresses_.emplace(addresses_.begin(), address);
}

std::vector<std::string> OlderClients::addresses() const {
  const absl::MutexLock lock(&mutex_);
  return addresses_;
}

double OlderClients::IdleSeconds() const {
  const absl::MutexLock lock(&mutex_);
  return std::chrono::duration<double>(clock_.Now() - idle_since_).count();
}

}  // namespace kvorum::api_v3
