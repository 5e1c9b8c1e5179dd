#pragma once

#include <vector>

#include "cmd/cli/connection.h"
#include "cmd/kvorumctl/findings.h"
#include "node/health/cluster_health.h"

namespace kvorum::ctl {

/// Names the prefixes that are near their quota. If space is short, also adds whether live data or history is
/// the cause, and names the keys or prefixes. Sends no request to a healthy cluster.
void ExamineSpace(cli::Connection& connection, const health::ClusterHealth& health,
                  const std::vector<MemberProbe>& probes, std::vector<Problem>& problems);

}  // namespace kvorum::ctl
