#include "cmd/kvorumctl/key_counts.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"

namespace kvorum::ctl {
namespace {

constexpr int kMaxLevels = 8;
constexpr uint64_t kNotableShareDivisor = 20;

Ranking HighestOf(const NameCounts::Counts& counts, size_t limit) {
  Ranking ranking(std::min(counts.size(), limit));
  std::partial_sort_copy(counts.begin(), counts.end(), ranking.begin(), ranking.end(),
                         [](const auto& a, const auto& b) {
                           return a.second != b.second ? a.second > b.second : a.first < b.first;
                         });
  return ranking;
}

/// "a/" of "a/b/". Empty for a first segment.
std::string_view ParentOf(std::string_view prefix) {
  const size_t slash = prefix.substr(0, prefix.size() - 1).rfind('/');
  return slash == std::string_view::npos || slash == 0 ? "" : prefix.substr(0, slash + 1);
}

}  // namespace

void NameCounts::Add(std::string_view name) {
  if (const auto known = counts_.find(name); known != counts_.end()) {
    ++known->second;
    return;
  }
  counts_.emplace(name, 1);
  bytes_ += name.size() + kBytesPerName;
  while (bytes_ > max_bytes_) ForgetRareNames();
}

/// Subtracts the median from all counts, which removes at least half of the names.
void NameCounts::ForgetRareNames() {
  KVORUM_CHECK(!counts_.empty());
  std::vector<uint64_t> counts;
  counts.reserve(counts_.size());
  for (const auto& [name, count] : counts_) counts.push_back(count);
  const auto median = counts.begin() + (std::ssize(counts) - 1) / 2;
  std::ranges::nth_element(counts, median);
  for (auto entry = counts_.begin(); entry != counts_.end();) {
    if (entry->second > *median) {
      entry->second -= *median;
      ++entry;
    } else {
      bytes_ -= entry->first.size() + kBytesPerName;
      entry = counts_.erase(entry);
    }
  }
}

Ranking NameCounts::Highest(size_t limit) const { return HighestOf(counts_, limit); }

void PrefixCounts::Add(std::string_view key) {
  ++keys_;
  // A slash at the very beginning ends no segment.
  size_t slash = key.find('/', 1);
  if (slash == std::string_view::npos) prefixes_.Add(key);
  for (int level = 0; level < kMaxLevels && slash != std::string_view::npos; ++level) {
    prefixes_.Add(key.substr(0, slash + 1));
    slash = key.find('/', slash + 1);
  }
}

Ranking PrefixCounts::Highest(size_t limit) const {
  NameCounts::Counts listed;
  // A prefix sorts before its children, which then take their keys from that prefix.
  for (const auto& [prefix, count] : prefixes_.counts()) {
    const std::string_view parent = ParentOf(prefix);
    if (!parent.empty() && count * kNotableShareDivisor < keys_) continue;
    listed.emplace(prefix, count);
    if (const auto above = listed.find(parent); above != listed.end())
      above->second -= std::min(above->second, count);
  }
  std::erase_if(listed, [](const auto& entry) { return entry.second == 0; });
  return HighestOf(listed, limit);
}

}  // namespace kvorum::ctl
