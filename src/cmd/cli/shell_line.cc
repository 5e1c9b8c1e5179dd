#include "cmd/cli/shell_line.h"

#include <utility>

#include "base/shell_word.h"

namespace kvorum::cli {
namespace {

bool IsSpecialInQuotes(char c) { return c == '"' || c == '\\' || c == '$' || c == '`'; }

}  // namespace

ShellLine::ShellLine(std::string_view typed) {
  for (const char c : typed) Take(c);
}

void ShellLine::Take(char c) {
  std::string& word = words_.back();
  if (std::exchange(is_escaping_, false)) {
    if (quote_ == '"' && !IsSpecialInQuotes(c) && c != '\n') word += '\\';
    if (c != '\n') word += c;
  } else if (quote_ == 0 && (c == ' ' || c == '\t' || c == '\n')) {
    if (std::exchange(has_begun_, false)) words_.emplace_back();
    return;
  } else if (c == '\\' && quote_ != '\'') {
    is_escaping_ = true;
  } else if (quote_ == 0 ? c == '"' || c == '\'' : c == quote_) {
    quote_ = quote_ == 0 ? c : '\0';
  } else {
    word += c;
  }
  has_begun_ = true;
}

std::string ShellLine::Continue(std::string_view text) const {
  std::string typed;
  for (const char c : text) {
    const bool is_plain = static_cast<unsigned char>(c) >= 0x80 || IsPlainWord({&c, 1});
    if (quote_ == '\'' ? c == '\'' : quote_ == '"' && c == '!') {
      typed += {quote_, '\\', c, quote_};  // the escape works only outside the quotes
    } else {
      if (quote_ == 0 ? !is_plain : quote_ == '"' && IsSpecialInQuotes(c)) typed += '\\';
      typed += c;
    }
  }
  // Bash has already inserted the backslash, as the common prefix of all candidates.
  if (is_escaping_ && typed.starts_with('\\')) typed.erase(0, 1);
  return typed;
}

}  // namespace kvorum::cli
