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
/// Those of all commands.
const std::vector<CommandFlag>& AllFlags();

struct Found {
  const Command* command = nullptr;  ///< null where the words name a group, or nothing
  std::string group;
};
/// The command that the words name, which are taken out.
absl::StatusOr<Found> FindCommand(std::string_view program, std::vector<std::string>* words);

/// Runs one command line. `words[0]` is the program's name, by which it calls itself: a link named etcdctl is
/// etcdctl. Errors are cli::ExitWith's.
absl::Status RunCommand(std::span<const std::string> words, std::ostream& out, Logger& logger);

}  // namespace kvorum::ctl
