#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::auth {

/// The range end that means "all keys from the start key on".
inline constexpr std::string_view kOpenEnd("\0", 1);

/// A union of key ranges. As in requests, an empty `end` means a single key.
class RangeSet {
 public:
  /// Quick for ranges that come in the order of their keys.
  void Add(std::string_view key, std::string_view end);
  /// Whether the union covers every key of the range. As in etcd, an inverted range counts as just `key`.
  bool Contains(std::string_view key, std::string_view end) const;
  bool empty() const { return intervals_.empty(); }

  struct Interval {
    std::string from;
    std::string to;  ///< exclusive; empty: no end
  };
  /// Sorted and disjoint.
  const std::vector<Interval>& intervals() const { return intervals_; }
  /// Returns the interval that contains `key`, or null.
  const Interval* Find(std::string_view key) const;

 private:
  std::vector<Interval> intervals_;  ///< Invariant: by `from`, and neither overlapping nor touching
};

/// Whether a permission may be granted for this range.
bool IsValidRange(std::string_view key, std::string_view end);

}  // namespace kvorum::auth
