#include "cmd/cli/completion.h"

#include "absl/strings/str_replace.h"
#include "cmd/cli/exit.h"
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
  set -l found (PROGRAM __complete @words (commandline -opc)[2..-1] "$typed" </dev/null 2>/dev/null)
  if set -q found[1]; printf '%s\n' $found; else; __fish_complete_path "$typed"; end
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

}  // namespace kvorum::cli
