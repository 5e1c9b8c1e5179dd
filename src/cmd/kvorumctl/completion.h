#pragma once

#include <string>
#include <vector>

#include "base/log.h"

namespace kvorum::ctl {

/// A cli::FindCandidates for commands, flags and contexts. Also completes keys, members, users, roles and
/// leases, if the cluster responds quickly.
std::vector<std::string> Complete(Logger& logger, std::vector<std::string> before, const std::string& typed);

}  // namespace kvorum::ctl
