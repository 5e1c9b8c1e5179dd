#include "cmd/cli/terminal.h"

#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <iostream>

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

absl::StatusOr<std::string> PromptPassword(std::string_view prompt) {
  std::cout << Shown(prompt) << std::flush;
  termios before{};
  const bool is_terminal = tcgetattr(STDIN_FILENO, &before) == 0;
  termios silent = before;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  if (is_terminal) tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
  const absl::StatusOr<std::optional<std::string>> password = ReadInputLine(kMaxPasswordBytes);
  if (is_terminal) tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
  if (!password.ok()) return password.status();
  if (!*password && !is_terminal)
    return absl::FailedPreconditionError("a password is required, but standard input is empty");
  std::cout << '\n';
  return password->value_or("");
}

}  // namespace kvorum::cli
