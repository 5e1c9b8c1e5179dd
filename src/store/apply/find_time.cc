#include "store/apply/find_time.h"

#include <algorithm>
#include <vector>

#include "base/planted_bug.h"
#include "fmt/format.h"

namespace kvorum::apply {
namespace {

/// The tolerated difference between the clocks of two machines, in seconds.
constexpr int64_t kMaxSkewSeconds = 300;

/// Returns the positions of the trusted stamps, whose times never decrease.
std::vector<size_t> Trusted(std::span<const Stamp> stamps, int64_t now) {
  const auto time = [&](size_t i) {
    return stamps[i].unix_seconds > now + kMaxSkewSeconds ? 0 : stamps[i].unix_seconds;
  };
  std::vector<size_t> trusted;
  for (size_t i = 0; i < stamps.size(); ++i) {
    if (time(i) == 0) continue;
    if (trusted.empty() || time(trusted.back()) <= time(i) || IsPlanted(PlantedBug::kClockTrusted)) {
      trusted.push_back(i);
      continue;
    }
    const int64_t peak = time(trusted.back());
    const auto first_pass = std::ranges::upper_bound(trusted, time(i), {}, time);
    size_t end = i;
    int64_t reached = time(i);
    for (; end < stamps.size() && time(end) < peak; ++end) reached = std::max(reached, time(end));
    const int64_t first_lasted = peak - time(*first_pass) + 1;
    const int64_t second_lasted = reached - time(i) + 1;
    if (first_lasted < 2 * second_lasted) trusted.erase(first_pass, trusted.end());
    if (second_lasted >= 2 * first_lasted) {
      trusted.push_back(i);
    } else {
      i = end - 1;
    }
  }
  return trusted;
}

}  // namespace

std::optional<int64_t> TimeOf(std::span<const Stamp> stamps, int64_t revision) {
  const auto later = std::ranges::upper_bound(stamps, revision, {}, &Stamp::from);
  return later == stamps.begin() ? std::nullopt : std::optional((later - 1)->unix_seconds);
}

TimeFound FindTime(std::span<const Stamp> stamps, int64_t unix_seconds, int64_t now) {
  TimeFound found{.last = std::nullopt, .next = stamps.size()};
  for (const size_t i : Trusted(stamps, now)) {
    if (stamps[i].unix_seconds > unix_seconds) return {.last = found.last, .next = i};
    found.last = i;
  }
  return found;
}

absl::StatusOr<int64_t> RevisionAt(std::span<const Stamp> revisions, int64_t unix_seconds, int64_t now) {
  const TimeFound found = FindTime(revisions, unix_seconds, now);
  const bool is_last = found.next == revisions.size();
  if (!found.is_certain()) {
    const int64_t first = revisions[found.last ? *found.last + 1 : 0].from;
    if (!is_last && revisions[found.next].from == first) {
      return absl::OutOfRangeError(
          fmt::format("there is no record of that time: the cluster was restored to revision {} and lacks "
                      "the later changes. Use that revision, or read the archive with kvorumutl",
                      first - 1));
    }
    return absl::OutOfRangeError(
        fmt::format("there is no record of that time: the times of revisions {} to {} are unknown (the "
                    "leader ran etcd or an earlier release, or a clock jumped). Use a revision",
                    first, is_last ? "the last" : fmt::to_string(revisions[found.next].from - 1)));
  }
  if (!found.last) {
    return absl::NotFoundError(
        "there is no record of that time: it is before the last compaction, or before a Kvorum member first "
        "became leader. Use a revision");
  }
  return is_last ? INT64_MAX : revisions[found.next].from - 1;
}

}  // namespace kvorum::apply
