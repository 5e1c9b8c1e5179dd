#pragma once

#include <string>
#include <vector>

#include "base/json_logger.h"
#include "cmd/kvorum/restart.h"
#include "config/config.h"

namespace kvorum::cmd {

/// Runs a member until a signal, which ends the process, or until its start fails or it is removed. Returns
/// the exit status. `arguments` are those that may be shown.
int RunMember(config::Config config, JsonLogger& logger, std::vector<std::string> arguments,
              const Restart& restart);

}  // namespace kvorum::cmd
