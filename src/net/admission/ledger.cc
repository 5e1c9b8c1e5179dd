#include "net/admission/ledger.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace kvorum::admission {

Usage& Usage::operator+=(const Usage& other) {
  requests += other.requests;
  cost += other.cost;
  written_bytes += other.written_bytes;
  sent_bytes += other.sent_bytes;
  delayed += other.delayed;
  refused += other.refused;
  return *this;
}

std::string_view PrefixOf(std::string_view key) {
  constexpr size_t kMaxBytes = 64;
  constexpr std::string_view kSeparators = "/:";
  key = key.substr(0, kMaxBytes);
  const size_t first = key.find_first_of(kSeparators, 1);
  if (first != std::string_view::npos) {
    const size_t second = key.find_first_of(kSeparators, first + 1);
    return key.substr(0, (second == std::string_view::npos ? first : second) + 1);
  }
  const size_t last = key.find_last_not_of("0123456789");
  return last == std::string_view::npos ? key.substr(0, 1) : key.substr(0, last + 1);
}

/// A client that has filled the database long ago is still worth remembering.
Cost Ledger::Entry::Weight() const { return current.cost + previous.cost + total_written_bytes / 10'000; }

void Ledger::Add(std::string_view name, const Usage& usage, std::string_view prefix, std::string_view remote,
                 MonotonicTime now) {
  Advance(now);
  auto found = entries_.find(name);
  if (found == entries_.end()) {
    if (entries_.size() == kMaxRows) ForgetLighterHalf();
    found = entries_.try_emplace(std::string(name)).first;
  }
  Entry& entry = found->second;
  entry.current += usage;
  entry.total_written_bytes += usage.written_bytes;
  entry.remote = remote;
  if (prefix.empty()) return;
  entry.prefix_lead += prefix == entry.prefix ? usage.cost : -usage.cost;
  if (entry.prefix_lead > 0) return;
  entry.prefix = prefix;
  entry.prefix_lead = -entry.prefix_lead;
}

Ledger::Report Ledger::Read(MonotonicTime now) {
  Advance(now);
  Report report{.span = std::max<std::chrono::nanoseconds>(now - begin_, std::chrono::seconds(1)),
                .rows = {}};
  for (const auto& [name, entry] : entries_) {
    Row& row = report.rows.emplace_back(Row{.name = name,
                                            .recent = entry.previous,
                                            .total_written_bytes = entry.total_written_bytes,
                                            .prefix = entry.prefix,
                                            .remote = entry.remote});
    row.recent += entry.current;
  }
  std::ranges::stable_sort(report.rows, std::greater(), [](const Row& row) { return row.recent.cost; });
  return report;
}

void Ledger::Advance(MonotonicTime now) {
  const int64_t periods = (now - period_begin_) / kPeriod;
  if (periods <= 0) return;
  period_begin_ += periods * kPeriod;
  begin_ = period_begin_ - kPeriod;
  for (auto& [name, entry] : entries_) {
    entry.previous = periods == 1 ? entry.current : Usage();
    entry.current = {};
    entry.prefix_lead = std::min(entry.prefix_lead, entry.previous.cost);
  }
  std::erase_if(entries_, [](const auto& named) {
    const Entry& entry = named.second;
    return entry.previous.cost == 0 && entry.previous.refused == 0 && entry.total_written_bytes == 0;
  });
}

void Ledger::ForgetLighterHalf() {
  std::vector<std::pair<Cost, std::string_view>> weights;
  weights.reserve(entries_.size());
  for (const auto& [name, entry] : entries_) weights.emplace_back(entry.Weight(), name);
  std::ranges::sort(weights);
  weights.resize(weights.size() / 2);
  for (const auto& [weight, name] : weights) entries_.erase(entries_.find(name));
}

}  // namespace kvorum::admission
