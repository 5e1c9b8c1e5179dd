#include "cmd/kvorumctl/metrics.h"

#include <ctime>
#include <memory>

#include "cmd/cli/http_call.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

std::optional<std::chrono::seconds> ClockAhead(const http::ClientResponse& response) {
  const std::string* date = response.Find("date");
  std::tm time{};
  if (date == nullptr || strptime(date->c_str(), "%a, %d %b %Y %H:%M:%S GMT", &time) == nullptr)
    return std::nullopt;
  return std::chrono::seconds(timegm(&time) - std::time(nullptr));
}

}  // namespace

absl::StatusOr<Metrics> ReadMetrics(const cli::Settings& settings) {
  const absl::StatusOr<http::ClientResponse> response = cli::CallHttp(settings, "GET", "/metrics");
  if (!response.ok()) return response.status();
  if (response->status != 200) {
    return absl::UnavailableError(fmt::format("/metrics returned status {}", response->status));
  }
  Metrics metrics(response->body);
  metrics.clock_ahead = ClockAhead(*response);
  return metrics;
}

}  // namespace kvorum::ctl
