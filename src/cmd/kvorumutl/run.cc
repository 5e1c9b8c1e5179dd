#include <algorithm>
#include <ostream>
#include <set>

#include "base/url_password.h"
#include "cmd/cli/command_name.h"
#include "cmd/cli/completion.h"
#include "cmd/cli/exit.h"
#include "cmd/kvorumutl/commands.h"
#include "fmt/format.h"
#include "store/backend/lmdb_version.h"

namespace kvorum::utl {
namespace {

std::string NameOf(const Command& command) {
  std::string name = "kvorumutl";
  for (const std::string_view word : command.name) name.append(" ").append(word);
  return name;
}

/// A switch without a default value depends on the data, as its help text says.
std::string DefaultOf(const CommandFlag& flag) {
  if (!flag.is_switch) return fmt::format("=\"{}\"", flag.default_value);
  return flag.default_value.empty() ? "" : fmt::format("={}", flag.default_value);
}

std::string Help(const Command& command) {
  std::string text = fmt::format("{}\n\nUsage:\n  {} {}\n", command.summary, NameOf(command), command.usage);
  if (!command.flags.empty()) text += "\nFlags:\n";
  for (const CommandFlag& flag : command.flags) {
    const std::string shorthand = flag.shorthand == 0 ? "    " : fmt::format("-{}, ", flag.shorthand);
    text += fmt::format("  {}--{}{}\n          {}\n", shorthand, flag.name, DefaultOf(flag), flag.help);
  }
  return text;
}

std::string Overview() {
  std::string text =
      "Sets up clusters, and works on snapshots, archives and the data directories of stopped "
      "members.\n\nUsage:\n";
  for (const Command& command : Commands()) {
    text += fmt::format("  {} {}\n          {}\n", NameOf(command), command.usage, command.summary);
  }
  return text;
}

/// The words that may follow those of `name`.
std::set<std::string> NextWords(const std::vector<std::string>& name) {
  std::set<std::string> next;
  for (const Command& command : Commands()) {
    if (command.name.size() > name.size() && std::equal(name.begin(), name.end(), command.name.begin()))
      next.emplace(command.name[name.size()]);
  }
  return next;
}

/// Moves the words of a command's name from `*words` to `*name`. Returns null if they name no command.
const Command* TakeCommand(std::vector<std::string>* words, std::vector<std::string>* name) {
  std::vector<CommandFlag> flags;
  for (const Command& command : Commands()) flags.append_range(command.flags);
  while (!NextWords(*name).empty()) {
    std::string word = cli::TakeCommandName(words, flags);
    if (word.empty()) return nullptr;
    word == "help" && name->empty() ? static_cast<void>(words->insert(words->begin(), "--help"))
                                    : name->push_back(std::move(word));
  }
  const auto found = std::ranges::find_if(
      Commands(), [&](const Command& command) { return std::ranges::equal(command.name, *name); });
  return found == Commands().end() ? nullptr : &*found;
}

std::vector<std::string> CompleteCommand(std::vector<std::string> before, const std::string& typed) {
  std::vector<std::string> name;
  const Command* const command = TakeCommand(&before, &name);
  const std::set<std::string> next = NextWords(name);
  std::vector<std::string> candidates(next.begin(), next.end());
  if (command != nullptr && typed.starts_with('-')) {
    for (const CommandFlag& flag : command->flags) candidates.push_back(fmt::format("--{}", flag.name));
  }
  return candidates;
}

}  // namespace

bool LogsProgress(std::vector<std::string> words) {
  constexpr std::string_view kWriters[] = {"restore", "defrag", "migrate", "save"};
  std::vector<std::string> name;
  const Command* const command = TakeCommand(&words, &name);
  return command != nullptr && std::ranges::contains(kWriters, command->name.back());
}

int RunCommand(std::span<const std::string> words, const Context& context) {
  if (!words.empty() && words[0] == "__complete") {
    cli::AnswerCompletion(words.subspan(1), &CompleteCommand, context.out);
    return 0;
  }
  std::vector<std::string> rest(words.begin(), words.end());
  std::vector<std::string> name;
  const Command* const command = TakeCommand(&rest, &name);
  if (command == nullptr) {
    const bool wants_help = std::ranges::contains(rest, "--help") || std::ranges::contains(rest, "-h");
    if (words.empty() || (wants_help && !NextWords(name).empty())) {
      context.out << Overview();
      return 0;
    }
    context.error << fmt::format("{}\nError: unknown command \"{}\" for \"kvorumutl\"\n", Overview(),
                                 fmt::join(name.empty() ? rest : name, " "));
    return cli::kExitError;
  }
  const absl::StatusOr<Arguments> arguments = Arguments::Parse(command->flags, rest);
  if (!arguments.ok()) {
    context.error << cli::ErrorText(arguments.status());
    return cli::kExitError;
  }
  const bool has_archive = std::ranges::contains(command->flags, "archive", &CommandFlag::name);
  if ((!arguments->rest().empty() && HasUrlPassword(arguments->rest()[0])) ||
      (has_archive && HasUrlPassword(arguments->Text("archive")))) {
    context.error << "Error: " << kUrlPasswordError << '\n';
    return cli::kExitBadArguments;
  }
  if (const absl::Status lmdb = backend::CheckLmdbVersion(); !lmdb.ok()) {
    context.error << cli::ErrorText(lmdb);
    return cli::kExitError;
  }
  if (!arguments->help()) return command->run(*arguments, context);
  context.out << Help(*command);
  return 0;
}

}  // namespace kvorum::utl
