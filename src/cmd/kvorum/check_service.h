#pragma once

#include <string>
#include <vector>

namespace kvorum::cmd {

/// `kvorum check-service NAME`: CheckConfig with the command, environment, directory and user of a systemd
/// service. `arguments` begin with the program. Returns the exit status.
int RunCheckServiceCommand(const std::vector<std::string>& arguments);

}  // namespace kvorum::cmd
