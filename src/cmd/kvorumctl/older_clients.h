#pragma once

#include <optional>
#include <vector>

#include "cmd/kvorumctl/findings.h"

namespace kvorum::ctl {

/// A note on who depends on --older-clients. Null if no member has that setting.
std::optional<Problem> ExamineOlderClients(const health::ClusterHealth& health,
                                           const std::vector<MemberProbe>& probes);

}  // namespace kvorum::ctl
