#include "node/health/samples.h"

#include <cmath>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "fmt/format.h"

namespace kvorum::health {
namespace {

/// The label value that follows `opening`, which ends with the quote. Empty if there is none.
std::string_view LabelAfter(std::string_view series, std::string_view opening) {
  const size_t at = series.find(opening);
  if (at == std::string_view::npos) return {};
  series.remove_prefix(at + opening.size());
  return series.substr(0, series.find('"'));
}

}  // namespace

Samples::Samples(std::string_view text) {
  for (const absl::string_view piece : absl::StrSplit(absl::string_view(text.data(), text.size()), '\n')) {
    const std::string_view line(piece.data(), piece.size());
    if (line.empty() || line[0] == '#') continue;
    const size_t space = line.rfind(' ');
    double value = 0;
    if (space == std::string_view::npos || !absl::SimpleAtod(std::string(line.substr(space + 1)), &value))
      continue;
    series_.emplace(line.substr(0, space), value);
  }
}

std::map<std::string, double> Samples::Values(std::string_view name) const {
  std::map<std::string, double> values;
  for (auto it = series_.lower_bound(name); it != series_.end() && it->first.starts_with(name); ++it) {
    const std::string_view labels = std::string_view(it->first).substr(name.size());
    if (labels.empty() || labels[0] == '{') values[std::string(LabelAfter(labels, "=\""))] += it->second;
  }
  return values;
}

double Samples::Sum(std::string_view name) const {
  double sum = 0;
  for (const auto& [label, value] : Values(name)) sum += value;
  return sum;
}

std::vector<std::string> Samples::LabelsOf(std::string_view name, std::string_view label) const {
  const std::string prefix = fmt::format("{}{{", name);
  const std::string opening = fmt::format("{}=\"", label);
  std::vector<std::string> values;
  for (auto it = series_.lower_bound(prefix); it != series_.end() && it->first.starts_with(prefix); ++it) {
    const std::string_view value = LabelAfter(it->first, opening);
    if (it->second != 0 && !value.empty()) values.emplace_back(value);
  }
  return values;
}

metrics::Histogram::Snapshot Samples::Distribution(std::string_view name, std::string_view label) const {
  const std::string wanted = label.empty() ? "" : fmt::format("=\"{}\"", label);
  const auto for_each = [&](const std::string& prefix, const auto& visit) {
    for (auto it = series_.lower_bound(prefix); it != series_.end() && it->first.starts_with(prefix); ++it) {
      if (absl::StrContains(it->first, wanted)) visit(it->first, it->second);
    }
  };
  std::map<double, double> buckets;  // observations up to a bound
  for_each(fmt::format("{}_bucket{{", name), [&buckets](std::string_view series, double count) {
    double bound = 0;
    if (absl::SimpleAtod(std::string(LabelAfter(series, "le=\"")), &bound) && !std::isnan(bound))
      buckets[bound] += count;
  });
  metrics::Histogram::Snapshot snapshot;
  for_each(fmt::format("{}_sum", name), [&snapshot](std::string_view, double sum) { snapshot.sum += sum; });
  for (const auto& [bound, count] : buckets) {
    if (bound != INFINITY) snapshot.bounds.push_back(bound);
    snapshot.cumulative.push_back(count >= 0 && count < 0x1p63 ? static_cast<uint64_t>(count) : 0);
  }
  return snapshot;
}

std::optional<double> Samples::Quantile(const std::string& name, double share, const Samples* before) const {
  const metrics::Histogram::Snapshot all = Distribution(name);
  return (before == nullptr ? all : all.Since(before->Distribution(name))).Quantile(share);
}

}  // namespace kvorum::health
