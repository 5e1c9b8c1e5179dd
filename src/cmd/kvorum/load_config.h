#pragma once

#include <string_view>

#include "base/config/command_line.h"
#include "base/config/config.h"

namespace kvorum::cmd {

/// The settings of a start of `program` with this process's environment and working directory.
config::Loaded LoadConfig(const config::CommandLine& command_line, std::string_view program);

}  // namespace kvorum::cmd
