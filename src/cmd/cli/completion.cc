#include "cmd/cli/completion.h"

#include <ostream>

#include "absl/strings/str_replace.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/shell_line.h"
#include "fmt/format.h"

namespace kvorum::cli {
namespace {

// Bash passes the line and the piece to replace, and expects a quoted replacement. The other shells pass
// words, and quote the candidates themselves.

constexpr std::string_view kBashScript = R"(_NAME_complete() {
  mapfile -t COMPREPLY < <("PROGRAM" __complete @bash "${COMP_LINE:0:COMP_POINT}" "$2" </dev/null 2>/dev/null)
  if [[ ${#COMPREPLY[@]} == 1 && $COMPREPLY == */ ]]; then compopt -o nospace; fi
}
complete -o default -F _NAME_complete PROGRAM
)";
constexpr std::string_view kZshScript = R"script(#compdef PROGRAM
_NAME_complete() {
  local -a found
  local typed=${compstate[quote]}$PREFIX${compstate[quote]}
  found=(${(f)"$("PROGRAM" __complete @words "${(@Q)words[2,CURRENT-1]}" "${(Q)typed}" </dev/null 2>/dev/null)"})
  (( $#found )) || { _files; return }
  compadd -S '' -- ${(M)found:#*/}
  compadd -- ${found:#*/}
}
compdef _NAME_complete PROGRAM
)script";
constexpr std::string_view kFishScript = R"(function _NAME_complete
  set -l typed (commandline -ct | string unescape)
  PROGRAM __complete @words (commandline -opc)[2..-1] "$typed" </dev/null 2>/dev/null
end
complete -c PROGRAM -f -a '(_NAME_complete)'
)";
constexpr std::string_view kPowershellScript =
    R"(Register-ArgumentCompleter -Native -CommandName PROGRAM -ScriptBlock {
  param($word, $line, $position)
  $elements = @($line.CommandElements | Select-Object -Skip 1 | Where-Object { $_.Extent.StartOffset -lt $position })
  $words = @($elements | ForEach-Object { if ($_.Value -is [string]) { $_.Value } else { $_.Extent.Text } })
  if (-not $word) { $words += '' }
  $null | PROGRAM __complete '@words' @words 2>$null | ForEach-Object {
    $quoted = "'" + [System.Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($_) + "'"
    $text = if ($_ -cmatch '^(--)?[A-Za-z/][\w/.:-]*$') { $_ } else { $quoted }
    [System.Management.Automation.CompletionResult]::new($text, $_, 'ParameterValue', $_)
  }
}
)";

}  // namespace

absl::StatusOr<std::string> CompletionScript(std::string_view program, std::string_view shell) {
  static constexpr std::pair<std::string_view, std::string_view> kScripts[] = {
      {"bash", kBashScript}, {"zsh", kZshScript}, {"fish", kFishScript}, {"powershell", kPowershellScript}};
  for (const auto& [name, script] : kScripts) {
    if (name != shell) continue;
    const std::string function = absl::StrReplaceAll(std::string(program), {{"-", "_"}, {".", "_"}});
    return absl::StrReplaceAll(std::string(script), {{"NAME", function}, {"PROGRAM", std::string(program)}});
  }
  return ExitWith(kExitError, fmt::format(R"(invalid argument "{}" for "{} completion")", shell, program),
                  "Supported shells are bash, zsh, fish and powershell.");
}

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
    if (!candidate.starts_with(typed) || ReadableKey(candidate) != candidate) continue;
    if (is_bash) {
      out << piece << line.Continue(std::string_view(candidate).substr(typed.size())) << '\n';
    } else {
      out << candidate << '\n';
    }
  }
}

}  // namespace kvorum::cli
