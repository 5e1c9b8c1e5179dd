#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kvorum::ctl {

/// Names with their counts, the highest count first.
using Ranking = std::vector<std::pair<std::string, uint64_t>>;

/// Counts names in bounded memory. Counts are exact until the names exceed the memory. From then on, rare
/// names are forgotten, and each count is too low by at most 2 / N of all additions, if N names fit.
class NameCounts {
 public:
  using Counts = std::map<std::string, uint64_t, std::less<>>;
  static constexpr size_t kDefaultBytes = size_t{16} << 20U;
  /// What a name takes besides its characters.
  static constexpr size_t kBytesPerName = 96;

  explicit NameCounts(size_t max_bytes = kDefaultBytes) : max_bytes_(max_bytes) {}

  void Add(std::string_view name);
  Ranking Highest(size_t limit) const;
  const Counts& counts() const { return counts_; }

 private:
  void ForgetRareNames();

  size_t max_bytes_;
  size_t bytes_ = 0;
  Counts counts_;
};

/// Counts keys by prefix, in bounded memory. A key counts for its longest prefix that has at least a
/// twentieth of all keys, and otherwise for its first segment, such as "/registry/" or "config/".
class PrefixCounts {
 public:
  void Add(std::string_view key);
  Ranking Highest(size_t limit) const;

 private:
  NameCounts prefixes_;  // a key counts for each of its prefixes
  uint64_t keys_ = 0;
};

}  // namespace kvorum::ctl
