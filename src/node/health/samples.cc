#include "node/health/samples.h"

#include <limits>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "fmt/format.h"

namespace kvorum::health {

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

double Samples::Sum(std::string_view name) const {
  double sum = 0;
  for (auto it = series_.lower_bound(name); it != series_.end() && it->first.starts_with(name); ++it) {
    if (it->first.size() == name.size() || it->first[name.size()] == '{') sum += it->second;
  }
  return sum;
}

std::vector<std::string> Samples::LabelsOf(std::string_view name, std::string_view label) const {
  const std::string prefix = fmt::format("{}{{", name);
  const std::string opening = fmt::format("{}=\"", label);
  std::vector<std::string> values;
  for (auto it = series_.lower_bound(prefix); it != series_.end() && it->first.starts_with(prefix); ++it) {
    const size_t at = it->first.find(opening);
    if (it->second == 0 || at == std::string::npos) continue;
    const std::string rest = it->first.substr(at + opening.size());
    values.push_back(rest.substr(0, rest.find('"')));
  }
  return values;
}

std::optional<double> Samples::Quantile(const std::string& name, double share, const Samples* before) const {
  std::map<double, double> buckets;  // observations up to a bound
  const std::string bucket = name + "_bucket{";
  for (auto it = series_.lower_bound(bucket); it != series_.end() && it->first.starts_with(bucket); ++it) {
    const size_t at = it->first.find("le=\"");
    if (at == std::string::npos) continue;
    const std::string bound = it->first.substr(at + 4, it->first.find('"', at + 4) - at - 4);
    double value = std::numeric_limits<double>::infinity();
    if (bound != "+Inf" && !absl::SimpleAtod(bound, &value)) continue;
    double count = it->second;
    if (before != nullptr) {
      const auto old = before->series_.find(it->first);
      if (old != before->series_.end()) count -= old->second;
    }
    buckets[value] += count;
  }
  if (buckets.empty() || buckets.rbegin()->second <= 0) return std::nullopt;
  const double wanted = share * buckets.rbegin()->second;
  for (const auto& [bound, count] : buckets) {
    if (count >= wanted) return bound;
  }
  return std::nullopt;
}

}  // namespace kvorum::health
