#pragma once

#include <string>
#include <vector>

#include "base/config/config.h"
#include "base/json_logger.h"
#include "cmd/kvorum/restart.h"

namespace kvorum::cmd {

/// Runs a member until a signal ends the process, the start fails, or the member is removed. Returns the exit
/// status. `arguments` must be safe to display.
int RunMember(const config::Config& config, JsonLogger& logger, std::vector<std::string> arguments,
              const Restart& restart);

}  // namespace kvorum::cmd
