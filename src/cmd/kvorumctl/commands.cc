#include "cmd/kvorumctl/commands.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <ostream>
#include <set>

#include "absl/strings/str_join.h"
#include "base/edit_distance.h"
#include "base/standard_streams.h"
#include "base/status.h"
#include "base/version.h"
#include "cmd/cli/command_name.h"
#include "cmd/cli/completion.h"
#include "cmd/cli/extra_words.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/completion.h"
#include "cmd/kvorumctl/help.h"
#include "cmd/kvorumctl/moved_commands.h"
#include "cmd/kvorumctl/pager.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

using Words = std::span<const std::string>;

std::string_view FirstWord(std::string_view name) { return name.substr(0, name.find(' ')); }

/// Returns the exact match for `word`, or the only name with that prefix; otherwise empty.
std::string Match(const std::set<std::string>& names, const std::string& word) {
  if (names.contains(word)) return word;
  std::string match;
  for (const std::string& name : names) {
    if (!name.starts_with(word)) continue;
    if (!match.empty()) return "";
    match = name;
  }
  return match;
}

absl::Status Unknown(std::string_view program, const std::string& word, const std::set<std::string>& names) {
  std::string similar;
  for (const std::string& name : names) {
    if (EditDistance(word, name) <= 2 || name.starts_with(word)) similar += fmt::format("\t{}\n", name);
  }
  if (!similar.empty()) similar = fmt::format("\n\nDid you mean this?\n{}", similar);
  return cli::ExitWith(cli::kExitError,
                       fmt::format("unknown command \"{}\" for \"{}\"{}", word, program, similar),
                       fmt::format("Run '{} --help' for usage.", program));
}

absl::Status Version(std::string_view program, std::ostream& out) {
  fmt::print(out, "{} version: {}\nAPI version: {}\nKvorum version: {}\n", program, kApiVersion,
             kApiVersion.substr(0, kApiVersion.rfind('.')), kKvorumVersion);
  return absl::OkStatus();
}

/// The commands that need no cluster. RunBuiltin runs them.
std::vector<Command> BuiltinCommands() {
  return {
      {.name = "completion",
       .usage = "bash|zsh|fish|powershell",
       .summary = "Prints a shell script that completes commands, keys, members and users",
       .example = "completion bash > /etc/bash_completion.d/kvorumctl"},
      {.name = "options",
       .usage = "",
       .summary = "Shows the flags that all commands have",
       .example = "options"},
      {.name = "version", .usage = "", .summary = "Prints the version", .example = "version"},
  };
}

absl::Status RunBuiltin(const Command& command, const Arguments& arguments, std::string_view program,
                        std::ostream& out) {
  if (command.usage.empty()) KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(arguments, 0));
  if (command.name == "version") return Version(program, out);
  if (command.name == "options") {
    out << GlobalHelp();
    return absl::OkStatus();
  }
  if (arguments.rest().size() != 1) {
    return cli::ExitWith(cli::kExitError,
                         fmt::format("accepts 1 arg(s), received {}", arguments.rest().size()));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string script, cli::CompletionScript(program, arguments.rest()[0]));
  out << script;
  return absl::OkStatus();
}

absl::Status RunFound(const Command& command, const Arguments& arguments, std::ostream& out, Logger& logger) {
  const std::string& format = arguments.Text("write-out");
  const bool is_known =
      format == "simple" || format == "json" || (format == "table" && command.output == Output::kTable);
  if (command.output != Output::kLikeEtcdctl && !is_known)
    return cli::ExitWith(cli::kExitBadFeature, fmt::format("{} not supported as output format", format));
  Pager pager(&out);
  std::ostream paged(&pager);
  Session session(arguments, command.is_long && cli::TerminalHeight() > 0 ? paged : out, logger);
  absl::Status status = command.run(session);
  pager.Finish();
  if (status.ok() && command.output == Output::kLikeEtcdctl && format != "simple" && !session.has_shown())
    cli::PrintNotice(fmt::format("Warning: as in etcdctl, {} does not print {}\n", command.name, format));
  return status;
}

absl::Status ParseAndRun(const Command& command, Words words, std::string_view program, std::ostream& out,
                         Logger& logger) {
  std::vector<CommandFlag> flags = command.flags;
  flags.append_range(cli::GlobalFlags());
  const absl::StatusOr<Arguments> arguments = Arguments::Parse(flags, words);
  if (!arguments.ok())
    return cli::ExitWith(cli::kExitError, MessageView(arguments.status()), CommandHelp(program, command));
  if (arguments->help()) {
    out << CommandHelp(program, command);
    return absl::OkStatus();
  }
  return command.run == nullptr ? RunBuiltin(command, *arguments, program, out)
                                : RunFound(command, *arguments, out, logger);
}

}  // namespace

const std::vector<CommandFlag>& AllFlags() {
  static const auto& flags = *new std::vector<CommandFlag>([] {
    std::vector<CommandFlag> all = cli::GlobalFlags();
    for (const Command& command : Commands()) all.append_range(command.flags);
    return all;
  }());
  return flags;
}

absl::StatusOr<Found> FindCommand(std::string_view program, std::vector<std::string>* words) {
  const std::string first = cli::TakeCommandName(words, AllFlags());
  if (first.empty()) return Found{};
  std::set<std::string> names = {"help"};
  for (const Command& command : Commands()) names.emplace(FirstWord(command.name));
  std::string name = Match(names, first);
  if (name.empty()) return Unknown(program, first, names);
  if (name == "help") {
    words->insert(words->begin(), "--help");
    return FindCommand(program, words);
  }
  std::set<std::string> seconds;
  for (const Command& command : Commands()) {
    if (command.name == name) return Found{&command, ""};
    if (FirstWord(command.name) == name) seconds.emplace(command.name.substr(name.size() + 1));
  }
  const std::string second = cli::TakeCommandName(words, AllFlags());
  if (second.empty()) return Found{nullptr, name};
  const std::string match = Match(seconds, second);
  if (!match.empty()) return Found{&*std::ranges::find(Commands(), name + " " + match, &Command::name), ""};
  const absl::Status unknown = Unknown(fmt::format("{} {}", program, name), second, seconds);
  const bool has_moved = name == "snapshot" && (second == "restore" || second == "status");
  return has_moved ? cli::WithAdvice(unknown, fmt::format("Use `kvorumutl snapshot {}` instead.", second))
                   : unknown;
}

const std::vector<Command>& Commands() {
  static const auto& commands = *new std::vector<Command>([] {
    std::vector<Command> all;
    for (std::vector<Command> (*list)() :
         {&KeyCommands,     &TxnCommands,      &WatchCommands,       &LeaseCommands,     &ListCommands,
          &DuCommands,      &EditCommands,     &ExportCommands,      &ImportCommands,    &DiffCommands,
          &HistoryCommands, &ChangesCommands,  &RollbackCommands,    &AutopilotCommands, &SettingsCommands,
          &MemberCommands,  &EndpointCommands, &MaintenanceCommands, &SnapshotCommands,  &DoctorCommands,
          &TopCommands,     &LockCommands,     &RegisterCommands,    &UserCommands,      &RoleCommands,
          &CheckCommands,   &MirrorCommands,   &ContextCommands,     &PodCommands,       &QuotaCommands,
          &ShadowCommands,  &BuiltinCommands}) {
      std::ranges::move(list(), std::back_inserter(all));
    }
    return all;
  }());
  return commands;
}

absl::Status RunCommand(Words words, std::ostream& out, Logger& logger) {
  const std::string program = words.empty() ? "kvorumctl" : words[0].substr(words[0].rfind('/') + 1);
  std::vector<std::string> rest(words.begin() + (words.empty() ? 0 : 1), words.end());
  if (!rest.empty() && rest[0] == "__complete") {
    const auto find = [&logger](std::vector<std::string> before, const std::string& typed) {
      std::vector<std::string> candidates = Complete(logger, std::move(before), typed);
      std::erase_if(candidates, [](const std::string& word) { return cli::ReadableKey(word) != word; });
      return candidates;
    };
    cli::AnswerCompletion(std::span(rest).subspan(1), find, out);
    return absl::OkStatus();
  }
  if (program == "etcdctl") KVORUM_RETURN_IF_ERROR(RunIfMoved(words[0], rest));
  KVORUM_ASSIGN_OR_RETURN(const Found found, FindCommand(program, &rest));
  absl::Status status;
  if (found.command != nullptr) {
    status = ParseAndRun(*found.command, rest, program, out, logger);
  } else if (const absl::StatusOr<Arguments> flags = Arguments::Parse(AllFlags(), rest); !flags.ok()) {
    return cli::ExitWith(cli::kExitError, MessageView(flags.status()),
                         fmt::format("Run '{} --help' for usage.", program));
  } else {
    KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(*flags, 0));  // after "--" or an empty command name
    out << (found.group.empty() ? Overview(program) : GroupHelp(program, found.group));
  }
  if (!out.flush()) status = OutputError();
  const bool is_error = cli::ExitStatusOf(status) == cli::kExitError && !status.message().empty();
  if (!is_error || found.command == nullptr) return status;
  return cli::ExitWith(found.command->error_status, MessageView(status), cli::AdviceOf(status));
}

}  // namespace kvorum::ctl
