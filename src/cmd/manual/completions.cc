#include "cmd/manual/completions.h"

#include <set>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/config/flag_table.h"
#include "cmd/kvorumutl/commands.h"
#include "fmt/format.h"

namespace kvorum::manual {
namespace {

/// The first words of the commands, or the words that follow `first`.
std::string Words(const std::vector<CompletedCommand>& commands, std::string_view first) {
  std::set<std::string> words;
  for (const CompletedCommand& command : commands) {
    const std::vector<std::string> parts = absl::StrSplit(command.name, ' ', absl::SkipEmpty());
    if (first.empty() && !parts.empty()) words.insert(parts[0]);
    if (!first.empty() && parts.size() > 1 && parts[0] == first) words.insert(parts[1]);
  }
  return absl::StrJoin(words, " ");
}

std::set<std::string> FirstWords(const std::vector<CompletedCommand>& commands) {
  std::set<std::string> firsts;
  for (const CompletedCommand& command : commands) {
    const size_t space = command.name.find(' ');
    if (space != std::string::npos) firsts.insert(command.name.substr(0, space));
  }
  return firsts;
}

std::string FlagNames(const CompletedCommand& command) {
  return absl::StrJoin(command.flags, " ", [](std::string* out, const CompletedFlag& flag) {
    out->append("--").append(flag.name);
  });
}

/// Between single quotes.
std::string Quoted(std::string_view text) {
  return fmt::format("'{}'", absl::StrReplaceAll(std::string(text), {{"'", "'\\''"}}));
}

/// Escapes text for zsh's _arguments, in which brackets and colons are special.
std::string Described(std::string_view text) {
  return absl::StrReplaceAll(std::string(text), {{"[", "("}, {"]", ")"}, {":", "\\:"}, {"'", "'\\''"}});
}

}  // namespace

std::vector<CompletedCommand> KvorumCommands() {
  CompletedCommand member{.name = "", .summary = "", .flags = {}};
  member.flags = {
      {.name = "config-file", .help = "Read all settings from this file.", .choices = {}},
      {.name = "check-config", .help = "Check the settings, and exit.", .is_switch = true, .choices = {}},
      {.name = "version", .help = "Print the version.", .is_switch = true, .choices = {}},
      {.name = "help", .help = "Print all flags.", .is_switch = true, .choices = {}}};
  for (const config::FlagSection& section : config::FlagSections()) {
    if (section.title.empty()) continue;
    for (const config::Flag& flag : section.flags) {
      if (!flag.built) continue;
      member.flags.push_back({.name = flag.name,
                              .help = flag.help,
                              .is_switch = flag.kind == config::Kind::kBool,
                              .choices = absl::StrSplit(std::string(flag.choices), '|', absl::SkipEmpty())});
    }
  }
  return {std::move(member),
          {.name = "adopt",
           .summary = "Replace an installed etcd with Kvorum",
           .flags = {{.name = "yes", .help = "Make the change.", .is_switch = true, .choices = {}},
                     {.name = "back", .help = "Go back to etcd.", .is_switch = true, .choices = {}}}},
          {.name = "gateway start", .summary = "Forward TCP connections to the members", .flags = {}},
          {.name = "grpc-proxy start",
           .summary = "Proxy gRPC clients over a few shared connections",
           .flags = {}}};
}

std::vector<CompletedCommand> KvorumutlCommands() {
  std::vector<CompletedCommand> commands;
  for (const utl::Command& command : utl::Commands()) {
    CompletedCommand& made = commands.emplace_back();
    made.name = fmt::format("{}", fmt::join(command.name, " "));
    made.summary = command.summary;
    for (const CommandFlag& flag : command.flags) {
      made.flags.push_back(
          {.name = flag.name, .help = flag.help, .is_switch = flag.is_switch, .choices = {}});
    }
  }
  return commands;
}

std::string BashScript(std::string_view program, const std::vector<CompletedCommand>& commands) {
  std::string flags;
  for (const CompletedCommand& command : commands) {
    if (!command.name.empty())
      flags += fmt::format("    \"{} \"*) words={} ;;\n", command.name, Quoted(FlagNames(command)));
  }
  for (const CompletedCommand& command : commands) {
    if (command.name.empty()) flags += fmt::format("    *) words={} ;;\n", Quoted(FlagNames(command)));
  }
  std::string seconds;
  for (const std::string& first : FirstWords(commands)) {
    seconds += fmt::format("    \"{} \") words={} ;;\n", first, Quoted(Words(commands, first)));
  }
  return fmt::format(R"(_{0}_complete() {{
  local typed=${{COMP_WORDS[COMP_CWORD]}} before="${{COMP_WORDS[*]:1:COMP_CWORD-1}} " words=
  if [[ $typed == -* ]]; then
    case $before in
{1}    esac
  else
    case $before in
    " ") words={2} ;;
{3}    esac
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$typed")
}}
complete -o default -F _{0}_complete {0}
)",
                     program, flags, Quoted(Words(commands, "")), seconds);
}

std::string ZshScript(std::string_view program, const std::vector<CompletedCommand>& commands) {
  std::string cases;
  for (const CompletedCommand& command : commands) {
    std::string flags;
    for (const CompletedFlag& flag : command.flags) {
      const std::string values =
          flag.choices.empty() ? "_files" : fmt::format("({})", absl::StrJoin(flag.choices, " "));
      flags += fmt::format(" \\\n      '--{}{}[{}]{}'", flag.name, flag.is_switch ? "" : "=",
                           Described(flag.help), flag.is_switch ? "" : fmt::format(":value:{}", values));
    }
    cases += fmt::format("    {}) _arguments{} '*:file:_files' ;;\n",
                         command.name.empty() ? "*" : fmt::format("\"{} \"*", command.name), flags);
  }
  // The case without a command matches everything, and so must come last.
  if (const size_t any = cases.find("    *) "); any != std::string::npos) {
    const size_t end = cases.find(";;\n", any) + 3;
    const std::string last = cases.substr(any, end - any);
    cases.erase(any, end - any);
    cases += last;
  }
  std::string seconds;
  for (const std::string& first : FirstWords(commands)) {
    seconds += fmt::format("    \"{} \") compadd -- {}; return ;;\n", first, Words(commands, first));
  }
  return fmt::format(R"(#compdef {}
local before="${{(j: :)words[2,CURRENT-1]}} "
if [[ $PREFIX != -* ]]; then
  case $before in
    " ") compadd -- {} ;;
{}  esac
fi
case $before in
{}esac
)",
                     program, Words(commands, ""), seconds, cases);
}

std::string FishScript(std::string_view program, const std::vector<CompletedCommand>& commands) {
  std::string script;
  for (const CompletedCommand& command : commands) {
    const std::vector<std::string> words = absl::StrSplit(command.name, ' ', absl::SkipEmpty());
    if (!words.empty()) {
      script += fmt::format("complete -c {} -n __fish_use_subcommand -a {} -d {}\n", program, words[0],
                            Quoted(words.size() == 1 ? command.summary : ""));
    }
    if (words.size() > 1) {
      script += fmt::format("complete -c {} -n '__fish_seen_subcommand_from {}' -a {} -d {}\n", program,
                            words[0], words[1], Quoted(command.summary));
    }
    const std::string when =
        words.empty() ? "__fish_use_subcommand" : fmt::format("__fish_seen_subcommand_from {}", words.back());
    for (const CompletedFlag& flag : command.flags) {
      std::string values = flag.is_switch ? "" : " -r";
      if (!flag.choices.empty()) values = fmt::format(" -x -a {}", Quoted(absl::StrJoin(flag.choices, " ")));
      script += fmt::format("complete -c {} -n '{}' -l {}{} -d {}\n", program, when, flag.name, values,
                            Quoted(flag.help));
    }
  }
  return script;
}

}  // namespace kvorum::manual
