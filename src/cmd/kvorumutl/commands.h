#pragma once

#include <iosfwd>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/arguments.h"
#include "base/env.h"
#include "base/log.h"

namespace kvorum::utl {

/// What the commands use; borrowed.
struct Context {
  std::ostream& out;
  std::ostream& error;
  Env& env;
  Logger& logger;
  bool has_etcds_name = false;  ///< the program was started as `etcdutl`, and so has etcd's defaults
};

struct Command {
  std::vector<std::string_view> name;  ///< {"snapshot", "status"}
  std::string_view usage;              ///< what follows the name
  std::string_view summary;
  std::vector<CommandFlag> flags;
  int (*run)(const Arguments& arguments, const Context& with);
};
/// Every command, in the order of the help.
const std::vector<Command>& Commands();

/// Whether the command line writes files, and so has a log instead of a result.
bool LogsProgress(std::vector<std::string> words);

/// Runs one command line, without the program's name; the exit status (cmd/cli/exit.h).
int RunCommand(std::span<const std::string> words, const Context& with);

}  // namespace kvorum::utl
