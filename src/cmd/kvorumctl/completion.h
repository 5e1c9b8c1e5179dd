#pragma once

#include <string>
#include <vector>

#include "base/log.h"

namespace kvorum::ctl {

/// See cli::FindCandidates: commands, flags, contexts, and by asking the cluster keys, members, users, roles
/// and leases. Nothing where the cluster does not answer soon.
std::vector<std::string> Complete(Logger& logger, std::vector<std::string> before, const std::string& typed);

}  // namespace kvorum::ctl
