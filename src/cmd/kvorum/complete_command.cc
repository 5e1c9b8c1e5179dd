#include "cmd/kvorum/complete_command.h"

#include <iostream>

#include "absl/strings/str_split.h"
#include "base/config/flag_table.h"
#include "cmd/cli/completion.h"
#include "fmt/format.h"

namespace kvorum::cmd {
namespace {

/// The member's flags, or the choices of the flag whose value is being typed.
std::vector<std::string> CompleteFlag(const std::string& previous, const std::string& typed) {
  std::vector<std::string> candidates;
  if (typed.starts_with('-')) candidates = {"--config-file", "--check-config", "--version", "--help"};
  for (const config::FlagSection& section : config::FlagSections()) {
    for (const config::Flag& flag : section.flags) {
      if (section.title.empty() || !flag.built) continue;
      const std::string name = fmt::format("--{}", flag.name);
      if (typed.starts_with('-')) candidates.push_back(name);
      for (const absl::string_view choice :
           absl::StrSplit(std::string(flag.choices), '|', absl::SkipEmpty())) {
        if (previous == name) candidates.emplace_back(choice);
        if (typed.starts_with(name + "=")) candidates.push_back(name + "=" + std::string(choice));
      }
    }
  }
  return candidates;
}

std::vector<std::string> CompleteWord(const std::vector<std::string>& before, const std::string& typed) {
  if (before.empty() && !typed.starts_with('-')) return {"adopt", "check-service", "gateway", "grpc-proxy"};
  if (before.empty()) return CompleteFlag("", typed);
  if (before[0] == "adopt") return {"--yes", "--back", "--force"};
  if (before[0] == "check-service") return {};
  if (before[0] != "gateway" && before[0] != "grpc-proxy") return CompleteFlag(before.back(), typed);
  if (before.size() == 1) return {"start"};
  return {};
}

}  // namespace

int RunCompleteCommand(const std::vector<std::string>& arguments) {
  cli::AnswerCompletion(std::span(arguments).subspan(2), &CompleteWord, std::cout);
  return 0;
}

}  // namespace kvorum::cmd
