#pragma once

#include <iosfwd>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/log.h"
#include "cmd/kvorumctl/command.h"

namespace kvorum::ctl {

/// Every command, in the order of the help.
const std::vector<Command>& Commands();
/// The flags of all commands.
const std::vector<CommandFlag>& AllFlags();

struct Found {
  const Command* command = nullptr;  ///< null if the words name a group, or nothing
  std::string group;
};
/// Finds a command, and removes the name from `words`.
absl::StatusOr<Found> FindCommand(std::string_view program, std::vector<std::string>* words);

/// Runs one command line. Messages use `words[0]` as the program's name, so a link named etcdctl acts as
/// etcdctl. Errors come from cli::ExitWith.
absl::Status RunCommand(std::span<const std::string> words, std::ostream& out, Logger& logger);

}  // namespace kvorum::ctl
