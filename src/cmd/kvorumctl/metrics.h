#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "cmd/cli/connection.h"

namespace kvorum::ctl {

/// What a member tells of itself at /metrics, in Prometheus' text format.
class Metrics {
 public:
  explicit Metrics(std::string_view text);

  /// Of one without labels.
  bool Has(std::string_view name) const { return series_.contains(name); }
  /// The values of all series of a name together; 0 where there is none.
  double Sum(std::string_view name) const;
  /// The values that `label` has in those series of a name which are not 0.
  std::vector<std::string> LabelsOf(std::string_view name, std::string_view label) const;
  /// The bound under which `share` of a histogram's observations are, of those since `before` where given;
  /// nothing where there were none.
  std::optional<double> Quantile(const std::string& name, double share,
                                 const Metrics* before = nullptr) const;

  /// The member's clock against ours; nothing where it did not say the time.
  std::optional<std::chrono::seconds> clock_ahead;

 private:
  std::map<std::string, double, std::less<>> series_;  // "name{label=…}"
};

/// Asks the first endpoint, within the command's time-out. Errors: Unavailable and so on.
absl::StatusOr<Metrics> ReadMetrics(const cli::Settings& settings);

}  // namespace kvorum::ctl
