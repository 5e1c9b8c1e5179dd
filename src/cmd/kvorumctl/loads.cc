#include "cmd/kvorumctl/loads.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/str_join.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

/// Every client holds some memory while waiting for a response.
constexpr int64_t kNotableMemoryBytes = 1'000'000;

void AddTo(kvorumpb::Load& sum, const kvorumpb::Load& part) {
  sum.set_busy(sum.busy() + part.busy());
  sum.set_requests_per_second(sum.requests_per_second() + part.requests_per_second());
  sum.set_written_bytes_per_second(sum.written_bytes_per_second() + part.written_bytes_per_second());
  sum.set_sent_bytes_per_second(sum.sent_bytes_per_second() + part.sent_bytes_per_second());
  sum.set_delayed_per_second(sum.delayed_per_second() + part.delayed_per_second());
  sum.set_refused_per_second(sum.refused_per_second() + part.refused_per_second());
  sum.set_total_written_bytes(sum.total_written_bytes() + part.total_written_bytes());
  sum.set_memory_bytes(sum.memory_bytes() + part.memory_bytes());
  sum.set_connections(sum.connections() + part.connections());
  if (sum.prefix().empty()) sum.set_prefix(part.prefix());
  if (sum.address().empty()) sum.set_address(part.address());
}

std::vector<kvorumpb::Load> SumByName(std::vector<kvorumpb::Load> parts) {
  std::ranges::stable_sort(parts, std::greater(), &kvorumpb::Load::busy);
  std::vector<kvorumpb::Load> sums;
  std::map<std::string_view, size_t> positions;
  for (const kvorumpb::Load& part : parts) {
    const auto [position, is_new] = positions.try_emplace(part.name(), sums.size());
    if (is_new) sums.emplace_back().set_name(part.name());
    AddTo(sums[position->second], part);
  }
  return sums;
}

std::string WhyMissing(const MemberProbe& probe) {
  if (probe.is_wrong_member) return "a proxy or another member responds at the client URL";
  if (!probe.error.empty()) return "unreachable";
  const absl::Status& status = probe.clients.status();
  if (absl::IsPermissionDenied(status)) return "only users with the root role may list clients";
  if (!absl::IsUnimplemented(status)) return std::string(status.message());
  return "etcd and proxies do not report clients";
}

double Amount(const kvorumpb::Load& load, Measure measure) {
  switch (measure) {
    case Measure::kBusy:
      return load.busy();
    case Measure::kRefused:
      return load.refused_per_second();
    case Measure::kMemory:
      return load.memory_bytes() < kNotableMemoryBytes ? 0 : static_cast<double>(load.memory_bytes());
    case Measure::kTotalWritten:
      return static_cast<double>(load.total_written_bytes());
  }
  return 0;
}

}  // namespace

Loads MergeLoads(std::span<const MemberProbe> probes) {
  Loads loads;
  std::map<std::string, std::vector<std::string>> members_by_reason;
  for (const MemberProbe& probe : probes) {
    if (!probe.clients.ok()) {
      const std::string& name = probe.member.name();
      members_by_reason[WhyMissing(probe)].push_back(name.empty() ? probe.endpoint : name);
      continue;
    }
    const kvorumpb::ClientsResponse& report = *probe.clients;
    loads.clients.append_range(report.clients());
    loads.prefixes.append_range(report.prefixes());
    loads.seconds = std::max(loads.seconds, report.seconds());
    ++loads.reports;
  }
  loads.clients = SumByName(std::move(loads.clients));
  loads.prefixes = SumByName(std::move(loads.prefixes));
  std::vector<std::string> missing;
  missing.reserve(members_by_reason.size());
  for (const auto& [reason, members] : members_by_reason)
    missing.push_back(fmt::format("{} ({})", absl::StrJoin(members, ", "), reason));
  loads.missing = cli::ReadableKey(absl::StrJoin(missing, "; "));
  return loads;
}

std::vector<kvorumpb::Load> Heaviest(const std::vector<kvorumpb::Load>& loads,
                                     std::initializer_list<Measure> measures, size_t count) {
  std::vector<kvorumpb::Load> heaviest;
  std::set<const kvorumpb::Load*> listed;
  for (const Measure measure : measures) {
    std::vector<const kvorumpb::Load*> ranking;
    for (const kvorumpb::Load& load : loads) {
      if (Amount(load, measure) > 0) ranking.push_back(&load);
    }
    std::ranges::stable_sort(ranking, std::greater(),
                             [measure](const kvorumpb::Load* load) { return Amount(*load, measure); });
    ranking.resize(std::min(ranking.size(), count));
    for (const kvorumpb::Load* load : ranking) {
      if (listed.insert(load).second) heaviest.push_back(*load);
    }
  }
  return heaviest;
}

std::string RateText(double per_second) {
  if (per_second <= 0) return "0";
  return per_second < 9.95 ? fmt::format("{:.1f}", std::max(per_second, 0.1))
                           : fmt::format("{:.0f}", per_second);
}

std::string BusyText(double busy) {
  return busy > 0 && busy < 0.01 ? "<1%" : fmt::format("{:.0f}%", 100 * busy);
}

}  // namespace kvorum::ctl
