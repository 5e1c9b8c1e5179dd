#pragma once

#include <vector>

#include "cmd/cli/connection.h"
#include "cmd/kvorumctl/findings.h"

namespace kvorum::ctl {

/// Tries the empty password on each account. Says so where that cannot be done; nothing while authentication
/// is off.
std::vector<Problem> FindOpenAccounts(cli::Connection& connection);

}  // namespace kvorum::ctl
