#pragma once

#include <vector>

#include "cmd/kvorumctl/findings.h"

namespace kvorum::ctl {

/// Adds to `problems` the clients that overload a member or fill the quota. Only recent refusals are a
/// warning: a member that is merely busy gets a note.
void ExamineLoads(const std::vector<MemberProbe>& probes, std::vector<Problem>& problems);

/// Adds the heaviest clients to each problem of slow requests that clients have caused.
void NameSlowClients(const health::ClusterHealth& health, const std::vector<MemberProbe>& probes,
                     std::vector<Problem>& problems);

}  // namespace kvorum::ctl
