#pragma once

#include <vector>

#include "cmd/cli/connection.h"
#include "cmd/kvorumctl/findings.h"
#include "node/health/cluster_health.h"

namespace kvorum::ctl {

/// If a database is filling up, adds whether live data or history is the cause, and names the keys or
/// prefixes. Measures nothing while every member uses less than half of its quota.
void ExamineSpace(cli::Connection& connection, const health::ClusterHealth& health,
                  const std::vector<MemberProbe>& probes, std::vector<Problem>& problems);

}  // namespace kvorum::ctl
