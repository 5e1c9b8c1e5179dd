#include "cmd/kvorumctl/moved_commands.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "cmd/cli/command_name.h"
#include "cmd/cli/settings.h"

namespace kvorum::ctl {
namespace {

/// Jobs pass connection flags to every call of etcdctl, which ignored them for these commands.
bool IsForCluster(const std::string& word) {
  return std::ranges::any_of(cli::GlobalFlags(), [&word](const CommandFlag& flag) {
    return flag.name != "write-out" && word.starts_with("--") &&
           word.substr(2, word.find('=') - 2) == flag.name;
  });
}

}  // namespace

absl::Status RunIfMoved(const std::string& program, std::vector<std::string> words) {
  if (cli::TakeCommandName(&words, cli::GlobalFlags()) != "snapshot") return absl::OkStatus();
  std::string command = cli::TakeCommandName(&words, cli::GlobalFlags());
  if (command != "status" && command != "restore") return absl::OkStatus();
  std::string etcdutl = program.substr(0, program.rfind('/') + 1) + "etcdutl";
  std::string group = "snapshot";
  std::vector<char*> arguments = {etcdutl.data(), group.data(), command.data()};
  for (size_t i = 0; i < words.size(); ++i) {
    if (!IsForCluster(words[i])) {
      arguments.push_back(words[i].data());
    } else if (cli::TakesValue(words[i], cli::GlobalFlags())) {
      ++i;
    }
  }
  arguments.push_back(nullptr);
  execvp(arguments[0], arguments.data());
  return absl::ErrnoToStatus(errno, "this command needs " + etcdutl + ", which cannot be run");
}

}  // namespace kvorum::ctl
