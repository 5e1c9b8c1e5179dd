#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::manual {

struct CompletedFlag {
  std::string_view name;
  std::string_view help;
  bool is_switch = false;
  std::vector<std::string> choices;  ///< the possible values; if empty, files are offered
};

/// A command of a program, as "snapshot restore"; the empty one is the program without a command.
struct CompletedCommand {
  std::string name;
  std::string_view summary;
  std::vector<CompletedFlag> flags;
};

std::vector<CompletedCommand> KvorumCommands();
std::vector<CompletedCommand> KvorumutlCommands();

std::string BashScript(std::string_view program, const std::vector<CompletedCommand>& commands);
std::string ZshScript(std::string_view program, const std::vector<CompletedCommand>& commands);
std::string FishScript(std::string_view program, const std::vector<CompletedCommand>& commands);

}  // namespace kvorum::manual
