#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/metrics.h"

namespace kvorum::health {

/// Another process's metrics at one moment, parsed from Prometheus' text format.
class Samples {
 public:
  explicit Samples(std::string_view text);

  /// Whether there is a series of this name without labels.
  bool Has(std::string_view name) const { return series_.contains(name); }
  /// The sum over all series of a name; 0 if there is none.
  double Sum(std::string_view name) const;
  /// The values that `label` has in those series of a name that are not 0.
  std::vector<std::string> LabelsOf(std::string_view name, std::string_view label) const;
  /// As metrics::Registry's functions of these names. A histogram is summed over its series, or
  /// over those in which a label has the value `label`.
  std::map<std::string, double> Values(std::string_view name) const;
  metrics::Histogram::Snapshot Distribution(std::string_view name, std::string_view label = "") const;
  /// The bound below which `share` of a histogram's observations lie, counting only those since `before` if
  /// that is given. Null if there were none.
  std::optional<double> Quantile(const std::string& name, double share,
                                 const Samples* before = nullptr) const;

 private:
  std::map<std::string, double, std::less<>> series_;  // "name{label=…}"
};

}  // namespace kvorum::health
