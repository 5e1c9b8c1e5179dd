#pragma once

#include <string>
#include <vector>

namespace kvorum::cmd {

/// Runs `kvorum __complete`, which the completion scripts call. Returns the exit status.
int RunCompleteCommand(const std::vector<std::string>& arguments);

}  // namespace kvorum::cmd
