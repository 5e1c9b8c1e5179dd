#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::cli {

/// A partial bash command line, which may end inside quotes. Bash leaves unquoting and quoting to
/// completions.
class ShellLine {
 public:
  explicit ShellLine(std::string_view typed);

  /// Without their quotes. The last is the one that is being typed, and may be empty.
  const std::vector<std::string>& words() const { return words_; }
  /// Escapes `text` for appending to the last word. REQUIRES: `text` has no control characters
  std::string Continue(std::string_view text) const;

 private:
  void Take(char c);

  std::vector<std::string> words_{""};
  bool has_begun_ = false;  // whether the last word has begun
  char quote_ = 0;          // the open quote, or 0
  bool is_escaping_ = false;
};

}  // namespace kvorum::cli
