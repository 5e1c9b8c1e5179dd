#include "cmd/cli/completion.h"

#include <ostream>

#include "cmd/cli/shell_line.h"

namespace kvorum::cli {

void AnswerCompletion(std::span<const std::string> arguments, FindCandidates find, std::ostream& out) {
  const bool is_bash = arguments.size() == 3 && arguments[0] == "@bash";
  if (!is_bash && (arguments.empty() || arguments[0] != "@words")) return;
  const ShellLine line(is_bash ? arguments[1] : "");
  const std::string piece = is_bash ? arguments[2] : "";
  if (is_bash) arguments = line.words();
  std::vector<std::string> before(arguments.begin() + 1, arguments.end());
  std::string typed;
  if (!before.empty()) {
    typed = std::move(before.back());
    before.pop_back();
  }
  for (const std::string& candidate : find(std::move(before), typed)) {
    if (!candidate.starts_with(typed)) continue;
    if (is_bash) {
      out << piece << line.Continue(std::string_view(candidate).substr(typed.size())) << '\n';
    } else {
      out << candidate << '\n';
    }
  }
}

}  // namespace kvorum::cli
