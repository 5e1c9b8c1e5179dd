#pragma once

#include <vector>

#include "cmd/cli/connection.h"
#include "cmd/kvorumctl/findings.h"

namespace kvorum::ctl {

/// Tries the empty password on each account, and reports if that check fails. Empty while auth is off.
std::vector<Problem> FindOpenAccounts(cli::Connection& connection);

}  // namespace kvorum::ctl
