#pragma once

#include <chrono>
#include <optional>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "cmd/cli/connection.h"
#include "node/health/samples.h"

namespace kvorum::ctl {

/// A member's response to /metrics.
struct Metrics : health::Samples {
  using Samples::Samples;
  /// How far the member's clock is ahead of this machine's; null if the response had no date.
  std::optional<std::chrono::seconds> clock_ahead;
};

/// Queries the first endpoint, within the command's timeout.
absl::StatusOr<Metrics> ReadMetrics(const cli::Settings& settings);

}  // namespace kvorum::ctl
