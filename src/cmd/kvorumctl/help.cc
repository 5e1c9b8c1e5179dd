#include "cmd/kvorumctl/help.h"

#include <algorithm>

#include "absl/strings/str_replace.h"
#include "cmd/kvorumctl/commands.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

constexpr std::pair<Group, std::string_view> kGroups[] = {{Group::kKeys, "Keys"},
                                                          {Group::kCluster, "Cluster"},
                                                          {Group::kConcurrency, "Locks and elections"},
                                                          {Group::kUsers, "Users"},
                                                          {Group::kUtility, "More"}};

std::string Line(const Command& command) {
  return fmt::format("  {:<24}{}\n", command.name, command.summary);
}

std::string Flags(const std::vector<CommandFlag>& flags) {
  std::string text;
  for (const CommandFlag& flag : flags) {
    const std::string shorthand = flag.shorthand == 0 ? "    " : fmt::format("-{}, ", flag.shorthand);
    const std::string name = fmt::format("--{}{}", flag.name, flag.is_switch ? "" : " …");
    const bool has_default =
        !flag.default_value.empty() && flag.default_value != "false" && flag.default_value != "0";
    text += fmt::format("  {}{:<28}{}{}\n", shorthand, name, flag.help,
                        has_default ? fmt::format(" ({})", flag.default_value) : "");
  }
  return text;
}

}  // namespace

std::string Overview(std::string_view program) {
  std::string text =
      fmt::format("The command-line client for Kvorum and etcd.\n\nUsage:\n  {} COMMAND …\n", program);
  for (const auto& [group, title] : kGroups) {
    text += fmt::format("\n{}:\n", title);
    for (const Command& command : Commands()) {
      if (command.group == group) text += Line(command);
    }
  }
  return text + fmt::format(
                    "\nFor more about a command, run `{} COMMAND --help`. `{} options` shows the flags that "
                    "all commands have.\n",
                    program, program);
}

std::string GroupHelp(std::string_view program, std::string_view group) {
  std::string text = fmt::format("Usage:\n  {} {} COMMAND …\n\n", program, group);
  for (const Command& command : Commands()) {
    if (command.name.starts_with(fmt::format("{} ", group))) text += Line(command);
  }
  return text;
}

std::string CommandHelp(std::string_view program, const Command& command) {
  std::string text =
      fmt::format("{}\n\nUsage:\n  {} {} {}\n", command.summary, program, command.name, command.usage);
  if (!command.example.empty()) text += fmt::format("\nExample:\n  {} {}\n", program, command.example);
  if (!command.details.empty()) text += "\n" + command.details;
  if (!command.flags.empty()) text += "\nFlags:\n" + Flags(command.flags);
  return text + fmt::format("\n`{} options` shows the flags that all commands have.\n", program);
}

std::string GlobalHelp() {
  return "All commands have these flags. Each can also be set as an environment variable: ETCDCTL_ENDPOINTS "
         "sets --endpoints.\n\n" +
         Flags(cli::GlobalFlags());
}

}  // namespace kvorum::ctl
