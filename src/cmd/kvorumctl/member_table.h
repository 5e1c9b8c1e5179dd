#pragma once

#include <string>

#include "health/cluster_health.h"

namespace kvorum::ctl {

/// The table that `status` and `doctor` print: one row for each member, sorted by name and then by ID. Ends
/// with a newline.
std::string MemberTable(const health::ClusterHealth& health);

/// Explains a member's row in one line, such as "m2 is stalled: a disk write is stuck". Empty if the row
/// needs no explanation.
std::string MemberRemark(const health::ClusterHealth& health, const health::MemberHealth& member);

}  // namespace kvorum::ctl
