#include "cmd/setup/environment_file.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "fmt/format.h"

namespace kvorum::setup {
namespace {

bool IsVariableName(absl::string_view name) {
  return !name.empty() && !absl::ascii_isdigit(static_cast<unsigned char>(name.front())) &&
         std::ranges::all_of(name, [](unsigned char c) { return absl::ascii_isalnum(c) || c == '_'; });
}

/// Whether a shell would give the variable another value than systemd does.
bool NeedsShell(absl::string_view value) {
  const bool is_quoted = value.size() >= 2 && value.front() == value.back();
  if (is_quoted && value.front() == '\'') return false;
  return value.find_first_of(is_quoted && value.front() == '"' ? "$`" : "$` \t;") != absl::string_view::npos;
}

/// systemd takes a comment after a value for a part of the value.
bool HasComment(absl::string_view value) {
  value = absl::StripLeadingAsciiWhitespace(value);
  const bool is_quoted = absl::StartsWith(value, "\"") || absl::StartsWith(value, "'");
  if (is_quoted) value.remove_prefix(std::min(value.find(value.front(), 1), value.size()));
  return absl::StrContains(value, " #") || absl::StrContains(value, "\t#");
}

}  // namespace

absl::StatusOr<std::string> ToEnvironmentFile(const std::string& text) {
  constexpr absl::string_view kExport = "export";
  std::vector<std::string> lines =
      absl::StrSplit(absl::StrReplaceAll(text, {{"\r\n", "\n"}, {"\r", "\n"}}), '\n');
  for (size_t i = 0; i < lines.size(); ++i) {
    absl::string_view line = absl::StripAsciiWhitespace(lines[i]);
    if (line.empty() || line.front() == '#' || line.front() == ';') continue;
    const bool is_exported = line.substr(0, line.find_first_of(" \t")) == kExport;
    if (is_exported) line = absl::StripAsciiWhitespace(line.substr(kExport.size()));
    const size_t equals = line.find('=');
    if (equals == absl::string_view::npos ||
        !IsVariableName(absl::StripAsciiWhitespace(line.substr(0, equals))) ||
        (is_exported && NeedsShell(line.substr(equals + 1))))
      return absl::InvalidArgumentError(
          fmt::format("line {} must be one NAME=value, without shell syntax", i + 1));
    if (HasComment(line.substr(equals + 1)))
      return absl::InvalidArgumentError(
          fmt::format("line {}: put the comment on its own line, or the value in quotes", i + 1));
    if (is_exported) lines[i] = std::string(line);
  }
  return absl::StrJoin(lines, "\n");
}

}  // namespace kvorum::setup
