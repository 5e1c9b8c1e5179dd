#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <vector>

#include "cmd/kvorumctl/findings.h"
#include "proto/console.pb.h"

namespace kvorum::ctl {

/// The load that clients put on some members, for `top` and `doctor`. Names and prefixes are users' bytes.
struct Loads {
  std::vector<kvorumpb::Load> clients;
  std::vector<kvorumpb::Load> prefixes;
  size_t reports = 0;  ///< the members that are included
  double seconds = 0;  ///< the longest period that a member's averages cover
  /// Which members are not included, and why, as in "m2 (unreachable)". Printable; empty if all are included.
  std::string missing;
};

/// Adds up the members' reports by name. A client's prefix and address come from the member on which the
/// client is busiest.
Loads MergeLoads(std::span<const MemberProbe> probes);

enum class Measure : uint8_t { kBusy, kRefused, kMemory, kTotalWritten };

/// The first `count` loads by the first measure, then those by the next measure that are not listed yet, and
/// so on. A load does not rank by a measure in which it is negligible.
std::vector<kvorumpb::Load> Heaviest(const std::vector<kvorumpb::Load>& loads,
                                     std::initializer_list<Measure> measures, size_t count);

/// "12", or "0.3" for a small rate. Only zero is "0".
std::string RateText(double per_second);
/// "35%" for 0.35 seconds of work per second.
std::string BusyText(double busy);

}  // namespace kvorum::ctl
