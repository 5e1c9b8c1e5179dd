#pragma once

#include <string>
#include <string_view>

#include "cmd/kvorumctl/command.h"

namespace kvorum::ctl {

std::string Overview(std::string_view program);
/// Lists the subcommands of a group, such as "lease".
std::string GroupHelp(std::string_view program, std::string_view group);
std::string CommandHelp(std::string_view program, const Command& command);
std::string GlobalHelp();

}  // namespace kvorum::ctl
