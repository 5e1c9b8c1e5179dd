#include "cmd/kvorum/systemd_syntax.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/status.h"
#include "base/text.h"
#include "base/utf8.h"

namespace kvorum::cmd {
namespace {

constexpr std::string_view kSpaces = " \t\n\r";
constexpr std::string_view kLineEnds = "\n\r";
constexpr size_t kNowhere = std::string_view::npos;

bool IsIn(std::string_view characters, char c) { return characters.find(c) != kNowhere; }

/// Removes and returns the first `count` characters, or all that are left.
std::string_view Take(std::string_view& text, size_t count) {
  const std::string_view taken = text.substr(0, count);
  text.remove_prefix(taken.size());
  return taken;
}

std::string_view Trimmed(std::string_view text) {
  Take(text, text.find_first_not_of(kSpaces));
  return text.substr(0, text.find_last_not_of(kSpaces) + 1);
}

/// A line ends with LF, CR, or one of each.
std::string_view TakeLine(std::string_view& text) {
  const std::string_view line = Take(text, text.find_first_of(kLineEnds));
  Take(text, text.starts_with("\r\n") || text.starts_with("\n\r") ? 2 : 1);
  return line;
}

/// Joins the lines that end with a backslash, and drops comments, even between such lines.
std::vector<std::string> LogicalLines(std::string_view text) {
  text = WithoutByteOrderMark(text);
  std::vector<std::string> lines(1);
  while (!text.empty()) {
    const std::string_view line = TakeLine(text);
    if (Trimmed(line).starts_with('#') || Trimmed(line).starts_with(';')) continue;
    lines.back() += line;
    const size_t backslashes = line.size() - (line.find_last_not_of('\\') + 1);
    if (backslashes % 2 == 1) {
      lines.back().back() = ' ';
    } else {
      lines.emplace_back();
    }
  }
  return lines;
}

/// Removes an escape sequence of C from `text`, which begins after the backslash. Null if there is none.
std::optional<char> TakeEscape(std::string_view& text) {
  constexpr std::string_view kLetters = R"(abfnrtv\"'s)";
  constexpr std::string_view kMeanings = "\a\b\f\n\r\t\v\\\"' ";
  if (text.empty()) return std::nullopt;
  if (IsIn(kLetters, text.front())) return kMeanings[kLetters.find(Take(text, 1))];
  const bool is_hexadecimal = text.front() == 'x';
  if (text.size() < 3) return std::nullopt;
  uint8_t code = 0;
  const char* const end = text.data() + 3;
  const auto parsed =
      std::from_chars(text.data() + (is_hexadecimal ? 1 : 0), end, code, is_hexadecimal ? 16 : 8);
  if (parsed.ec != std::errc() || parsed.ptr != end || code == 0) return std::nullopt;
  text.remove_prefix(3);
  return static_cast<char>(code);
}

/// `text` begins after a backslash.
absl::Status AppendEscaped(std::string_view& text, Escapes escapes, std::string& word) {
  if (escapes == Escapes::kLiteral) {
    word += Take(text, 1);
  } else if (const std::optional<char> meaning = TakeEscape(text)) {
    word += *meaning;
  } else if (escapes == Escapes::kLenient && !text.starts_with('u') && !text.starts_with('U')) {
    word.append("\\").append(Take(text, 1));
  } else {
    return absl::InvalidArgumentError("a backslash begins an unsupported escape sequence");
  }
  return absl::OkStatus();
}

/// `text` begins after the opening double quote.
void AppendDoubleQuoted(std::string_view& text, std::string& value) {
  while (!text.empty()) {
    const std::string_view c = Take(text, 1);
    if (c == "\"") return;
    if (c != "\\") {
      value += c;
    } else if (const std::string_view next = Take(text, 1); !next.empty() && next != "\n") {
      value.append(IsIn("\"\\`$", next.front()) ? "" : "\\").append(next);
    }
  }
}

/// A value consists of quoted parts, and then of an unquoted rest, in which quotes are ordinary characters.
std::string TakeValue(std::string_view& text) {
  std::string value;
  for (Take(text, text.find_first_not_of(" \t")); text.starts_with('\'') || text.starts_with('"');
       Take(text, text.find_first_not_of(" \t"))) {
    if (Take(text, 1) == "\"") {
      AppendDoubleQuoted(text, value);
    } else {
      value += Take(text, text.find('\''));
      Take(text, 1);
    }
  }
  size_t size_without_spaces = value.size();
  while (!text.empty() && !IsIn(kLineEnds, text.front())) {
    const char c = Take(text, 1).front();
    if (c != '\\') {
      value += c;
    } else if (const std::string_view next = Take(text, 1); next.find_first_of(kLineEnds) == kNowhere) {
      value += next;
    }
    if (!IsIn(kSpaces, c)) size_without_spaces = value.size();
  }
  value.resize(size_without_spaces);
  return value;
}

Variables ParseAssignments(std::string_view text, bool backslash_continues_comment) {
  Variables variables;
  for (Take(text, text.find_first_not_of(kSpaces)); !text.empty();
       Take(text, text.find_first_not_of(kSpaces))) {
    if (IsIn("#;", text.front())) {
      while (!text.empty() && !IsIn(kLineEnds, text.front()))
        Take(text, backslash_continues_comment && text.front() == '\\' ? 2 : 1);
      continue;
    }
    // The first character belongs to the name, even if it is an equals sign.
    const std::string_view name = Trimmed(Take(text, text.find_first_of("=\n\r", 1)));
    if (Take(text, 1) != "=") continue;
    std::string value = TakeValue(text);
    // This drops `export NAME=value` too.
    if (IsVariableName(name)) variables[std::string(name)] = std::move(value);
  }
  return variables;
}

std::string ExpandWithinWord(std::string_view word, Lookup lookup) {
  std::string expanded;
  while (!word.empty()) {
    expanded += Take(word, word.find('$'));
    if (word.starts_with("$$")) {
      expanded += Take(word, 2).front();
    } else if (const size_t end = word.find_first_of("}:"); !word.starts_with("${")) {
      expanded += Take(word, 2);
    } else if (end != kNowhere && word[end] == '}') {
      expanded += lookup(std::string(Take(word, end + 1).substr(2, end - 2)));
    } else {
      expanded += Take(word, end);  // ${NAME:-default} stays as written
    }
  }
  return expanded;
}

}  // namespace

std::vector<UnitSetting> ParseServiceSection(std::string_view text) {
  std::vector<UnitSetting> settings;
  bool is_in_service = false;
  for (const std::string& written : LogicalLines(text)) {
    const std::string_view line = Trimmed(written);
    if (line.starts_with('[')) is_in_service = line == "[Service]";
    const size_t equals = line.find('=');
    if (is_in_service && equals != kNowhere) {
      settings.push_back(
          {std::string(Trimmed(line.substr(0, equals))), std::string(Trimmed(line.substr(equals + 1)))});
    }
  }
  return settings;
}

absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view text, Escapes escapes) {
  std::vector<std::string> words;
  bool is_in_word = false;
  char quote = 0;
  while (!text.empty()) {
    const char c = Take(text, 1).front();
    if (quote == 0 && IsIn(kSpaces, c)) {
      is_in_word = false;
      continue;
    }
    if (!std::exchange(is_in_word, true)) words.emplace_back();
    if (c == '\\') {
      KVORUM_RETURN_IF_ERROR(AppendEscaped(text, escapes, words.back()));
    } else if (quote == 0 && IsIn("\"'", c)) {
      quote = c;
    } else if (quote != 0 && c == quote) {
      quote = 0;
    } else {
      words.back() += c;
    }
  }
  if (quote != 0 && escapes != Escapes::kLiteral) return absl::InvalidArgumentError("a quote is not closed");
  return words;
}

bool IsVariableName(std::string_view name) {
  const auto is_allowed = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '_'; };
  return !name.empty() && !absl::ascii_isdigit(static_cast<unsigned char>(name.front())) &&
         std::ranges::all_of(name, is_allowed);
}

Variables ParseEnvironmentFile(std::string_view text, std::string* doubt) {
  Variables variables = ParseAssignments(text, /*backslash_continues_comment=*/false);
  if (variables != ParseAssignments(text, /*backslash_continues_comment=*/true))
    *doubt = "a comment ends with a backslash, which hides the next line only before systemd 254";
  const auto is_text = [](const auto& variable) { return IsUtf8(variable.second); };
  if (IsIn(text, '\0') || !std::ranges::all_of(variables, is_text)) *doubt = "the file is not text in UTF-8";
  return variables;
}

absl::StatusOr<std::vector<std::string>> ExpandVariables(const std::vector<std::string>& words,
                                                         Lookup lookup) {
  std::vector<std::string> expanded;
  for (const std::string& word : words) {
    if (!word.starts_with('$') || word.starts_with("${") || word.starts_with("$$")) {
      expanded.push_back(ExpandWithinWord(word, lookup));
      continue;
    }
    KVORUM_ASSIGN_OR_RETURN(const auto parts, SplitWords(lookup(word.substr(1)), Escapes::kLiteral));
    expanded.append_range(parts);
  }
  return expanded;
}

}  // namespace kvorum::cmd
