#include "base/shell_word.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "fmt/format.h"

namespace kvorum {

bool IsPlainWord(std::string_view text) {
  return !text.starts_with('=') && std::ranges::all_of(text, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || std::string_view("_@%+=:,./-").contains(c);
  });
}

std::string ShellWord(std::string_view text) {
  if (!text.empty() && IsPlainWord(text)) return std::string(text);
  const auto is_printable = [](char c) { return absl::ascii_isprint(static_cast<unsigned char>(c)); };
  const bool has_escapes = !std::ranges::all_of(text, is_printable);
  std::string word = has_escapes ? "$'" : "'";
  for (const char c : text) {
    if (has_escapes && (!is_printable(c) || c == '\'' || c == '\\' || c == '!')) {
      word += fmt::format("\\{:03o}", static_cast<unsigned char>(c));
    } else {
      word += c == '\'' ? std::string_view("'\\''") : std::string_view(&c, 1);
    }
  }
  return word + "'";
}

}  // namespace kvorum
