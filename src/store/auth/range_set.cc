#include "store/auth/range_set.h"

#include <algorithm>
#include <utility>

namespace kvorum::auth {
namespace {

/// Exclusive; empty: no end.
std::string EndOf(std::string_view key, std::string_view end) {
  if (end == kOpenEnd) return {};
  if (!end.empty()) return std::string(end);
  std::string next(key);
  next.push_back('\0');
  return next;
}

/// Whether an interval that ends at `to` extends at least to `key`.
bool Reaches(std::string_view to, std::string_view key) { return to.empty() || to >= key; }

}  // namespace

bool IsValidRange(std::string_view key, std::string_view end) {
  if (key.empty()) return false;
  return end.empty() || end == kOpenEnd || key < end;
}

void RangeSet::Add(std::string_view key, std::string_view end) {
  Interval added{.from = std::string(key), .to = EndOf(key, end)};
  const auto first = std::ranges::partition_point(
      intervals_, [&added](const Interval& interval) { return !Reaches(interval.to, added.from); });
  const auto last = std::find_if(first, intervals_.end(), [&added](const Interval& interval) {
    return !Reaches(added.to, interval.from);
  });
  for (auto it = first; it != last; ++it) {
    added.from = std::min(added.from, it->from);
    if (Reaches(it->to, added.to) && !added.to.empty()) added.to = it->to;
  }
  intervals_.insert(intervals_.erase(first, last), std::move(added));
}

const RangeSet::Interval* RangeSet::Find(std::string_view key) const {
  const auto after =
      std::upper_bound(intervals_.begin(), intervals_.end(), key,
                       [](std::string_view at, const Interval& interval) { return at < interval.from; });
  if (after == intervals_.begin()) return nullptr;
  const Interval& interval = *std::prev(after);
  return interval.to.empty() || key < interval.to ? &interval : nullptr;
}

bool RangeSet::Contains(std::string_view key, std::string_view end) const {
  const Interval* const interval = Find(key);
  return interval != nullptr && (interval->to.empty() || (end != kOpenEnd && end <= interval->to));
}

}  // namespace kvorum::auth
