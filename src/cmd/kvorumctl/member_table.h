#pragma once

#include <string>

#include "node/health/cluster_health.h"

namespace kvorum::ctl {

/// The table that `status` and `doctor` print: one row for each member, sorted by name. The least useful
/// columns are left out until the table fits into 80 columns, or into a wider terminal. Ends with a newline.
std::string MemberTable(const health::ClusterHealth& health);

}  // namespace kvorum::ctl
