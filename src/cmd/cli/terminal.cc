#include "cmd/cli/terminal.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <iostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/standard_streams.h"
#include "cmd/cli/exit.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"

namespace kvorum::cli {

bool IsTerminal(int descriptor) { return isatty(descriptor) == 1; }

namespace {

winsize TerminalSize() {
  winsize size{};
  if (!IsTerminal(STDOUT_FILENO) || ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0) return {};
  return size;
}

}  // namespace

int TerminalWidth() {
  const int columns = TerminalSize().ws_col;
  return columns > 0 || !IsTerminal(STDOUT_FILENO) ? columns : 80;
}

int TerminalHeight() { return TerminalSize().ws_row; }

std::string Shown(std::string_view name) {
  static const bool is_terminal = IsTerminal(STDOUT_FILENO);
  return is_terminal ? ReadableKey(name) : std::string(name);
}

void PrintNotice(std::string_view text) { PrintError(IsTerminal(STDERR_FILENO) ? ReadableText(text) : text); }

absl::StatusOr<std::optional<std::string>> ReadInputLine(size_t max_bytes, bool* has_end) {
  std::string line;
  int c = 0;
  while ((c = std::cin.get()) != '\n' && c != EOF) {
    if (line.size() == max_bytes)
      return ExitWith(kExitInvalidInput,
                      fmt::format("standard input has a line of more than {} bytes", max_bytes));
    line += static_cast<char>(c);
  }
  if (has_end != nullptr) *has_end = c != EOF;
  if (c == EOF && line.empty()) return std::nullopt;
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

std::vector<std::string> ReadLeftoverLines() {
  constexpr size_t kMaxBytes = 64 << 10;
  constexpr int kWaitMilliseconds = 1000;
  if (IsTerminal(STDIN_FILENO)) return {};
  std::string text;
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  for (char c = 0;
       (std::cin.rdbuf()->in_avail() > 0 || poll(&input, 1, kWaitMilliseconds) > 0) && std::cin.get(c);) {
    text += c;
    if (text.size() >= (c == '\n' ? kMaxBytes : 2 * kMaxBytes)) break;
  }
  std::vector<std::string> lines = absl::StrSplit(text, '\n', absl::SkipWhitespace());
  for (std::string& line : lines) absl::StripAsciiWhitespace(&line);
  return lines;
}

}  // namespace kvorum::cli
