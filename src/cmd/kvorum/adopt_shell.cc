#include "cmd/kvorum/adopt_shell.h"

#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"

namespace kvorum::cmd {
namespace {

bool IsOneOf(std::string_view characters, char c) { return characters.contains(c); }

/// Reads a simple command: assignments, an optional `exec`, and words with quotes and $NAME.
class ScriptReader {
 public:
  ScriptReader(std::string_view script, Lookup lookup) : rest_(script), lookup_(lookup) {}

  std::vector<std::string> Read() {
    if (!SkipAssignments()) return {};
    if (rest_.starts_with("exec ")) rest_.remove_prefix(5);
    while (!rest_.empty()) {
      if (!ReadNext()) return {};
    }
    return quote_ == 0 ? std::move(words_) : std::vector<std::string>();
  }

 private:
  /// False if an assignment could change where the data is.
  bool SkipAssignments() {
    while (true) {
      while (rest_.starts_with(' ') || rest_.starts_with('\t')) rest_.remove_prefix(1);
      const std::string_view name = rest_.substr(0, rest_.find('='));
      if (name.size() == rest_.size() || !IsVariableName(name)) return true;
      const bool moves_data = name.ends_with("_DIR") || name == "ETCD_NAME" || name == "ETCD_CONFIG_FILE";
      if (moves_data || !SkipValue()) return false;
    }
  }

  /// A value may contain a substitution, as in "GOMAXPROCS=$(nproc --all) etcd".
  bool SkipValue() {
    int open = 0;
    char quote = 0;
    for (; !rest_.empty(); rest_.remove_prefix(1)) {
      const char c = rest_.front();
      if (c == '\\' || (quote == 0 && open == 0 && IsOneOf("`;|&<>\n", c))) return false;
      if (quote != 0) {
        if (c == quote) quote = 0;
      } else if (IsOneOf("\"'", c)) {
        quote = c;
      } else if (IsOneOf("()", c)) {
        open += c == '(' ? 1 : -1;
      } else if (open == 0 && IsOneOf(" \t", c)) {
        return true;
      }
    }
    return false;
  }

  char TakeCharacter() { return std::exchange(rest_, rest_.substr(1)).front(); }

  std::string& word() {
    if (!std::exchange(is_in_word_, true)) words_.emplace_back();
    return words_.back();
  }

  /// False for anything but quotes, backslashes and variables.
  bool ReadNext() {
    const char c = TakeCharacter();
    if (quote_ != 0 && c == quote_) {
      quote_ = 0;
    } else if (quote_ != '\'' && c == '$') {
      return ReadVariable();
    } else if (quote_ != '\'' && c == '\\') {
      if (rest_.empty() || rest_.front() == '\n') return false;
      word() += quote_ == 0 || IsOneOf("$`\"\\", rest_.front()) ? TakeCharacter() : c;
    } else if (quote_ == 0 && IsOneOf("\"'", c)) {
      quote_ = c;
      word();
    } else if (quote_ == 0 && IsOneOf(" \t", c)) {
      is_in_word_ = false;
    } else if (quote_ == 0 ? IsOneOf("`;|&<>()*?[{~#\n", c) : quote_ == '"' && c == '`') {
      return false;
    } else {
      word() += c;
    }
    return true;
  }

  bool ReadVariable() {
    const bool has_braces = rest_.starts_with('{');
    if (has_braces) TakeCharacter();
    std::string name;
    while (!rest_.empty() &&
           (absl::ascii_isalnum(static_cast<unsigned char>(rest_.front())) || rest_.front() == '_'))
      name += TakeCharacter();
    if (!IsVariableName(name) || (has_braces && (rest_.empty() || TakeCharacter() != '}'))) return false;
    for (const char c : lookup_(name)) {
      if (quote_ == 0 && IsOneOf("*?[", c)) return false;
      if (quote_ == 0 && IsOneOf(" \t\n", c)) {
        is_in_word_ = false;
      } else {
        word() += c;
      }
    }
    return true;
  }

  std::string_view rest_;
  const Lookup lookup_;
  std::vector<std::string> words_;
  bool is_in_word_ = false;
  char quote_ = 0;
};

}  // namespace

std::vector<std::string> StartedByShell(const std::vector<std::string>& arguments, Lookup lookup) {
  if (arguments.size() != 3 || arguments[1] != "-c") return {};
  const std::string name = arguments[0].substr(arguments[0].rfind('/') + 1);
  if (name != "sh" && name != "bash" && name != "dash") return {};
  return ScriptReader(arguments[2], lookup).Read();
}

}  // namespace kvorum::cmd
