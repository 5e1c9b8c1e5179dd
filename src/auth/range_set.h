#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::auth {

/// The end of a range of everything from its key on.
inline constexpr std::string_view kOpenEnd("\0", 1);

/// A set of keys as the union of ranges. Ranges are named as in requests: an empty `end` stands for the one
/// key.
class RangeSet {
 public:
  /// Quick for ranges that come in the order of their keys.
  void Add(std::string_view key, std::string_view end);
  /// Whether each key of the range is in the set, by whichever of its ranges. A range that ends before it
  /// begins counts as its first key, as in etcd.
  bool Contains(std::string_view key, std::string_view end) const;
  bool empty() const { return intervals_.empty(); }

  struct Interval {
    std::string from;
    std::string to;  ///< exclusive; empty: no end
  };
  /// In order, and apart from each other.
  const std::vector<Interval>& intervals() const { return intervals_; }
  /// The one that has `key`, or null.
  const Interval* Find(std::string_view key) const;

 private:
  std::vector<Interval> intervals_;  ///< Invariant: by `from`, and neither overlapping nor touching
};

}  // namespace kvorum::auth
