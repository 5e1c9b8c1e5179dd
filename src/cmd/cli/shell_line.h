#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::cli {

/// A command line of bash as far as it was typed, maybe up to the middle of a quoted word. Bash tells its
/// completions neither what the words mean nor how to go on with one.
class ShellLine {
 public:
  explicit ShellLine(std::string_view typed);

  /// Without their quotes. The last is the one that is being typed, and may be empty.
  const std::vector<std::string>& words() const { return words_; }
  /// What has to be typed for the last word to go on with `text`. REQUIRES: it has no control characters
  std::string Continue(std::string_view text) const;

 private:
  void Take(char c);

  std::vector<std::string> words_{""};
  bool has_begun_ = false;  // the last word
  char quote_ = 0;          // that is open
  bool is_escaping_ = false;
};

}  // namespace kvorum::cli
