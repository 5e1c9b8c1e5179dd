#include "cmd/cli/password.h"

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include <cerrno>

#include "absl/cleanup/cleanup.h"
#include "base/status.h"
#include "cmd/cli/on_interrupt.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"

namespace kvorum::cli {
namespace {

bool is_input_reserved = false;

// For the signal handler.
int silenced_terminal = -1;
termios settings_with_echo{};

void RestoreEcho() { tcsetattr(silenced_terminal, TCSANOW, &settings_with_echo); }

absl::Status Write(int descriptor, std::string_view text) {
  return write(descriptor, text.data(), text.size()) < 0 ? absl::ErrnoToStatus(errno, "write the prompt")
                                                         : absl::OkStatus();
}

absl::StatusOr<std::string> Ask(std::string_view prompt, int terminal, int output) {
  silenced_terminal = terminal;
  if (tcgetattr(terminal, &settings_with_echo) != 0) return absl::ErrnoToStatus(errno, "use the terminal");
  const OnInterrupt on_interrupt(&RestoreEcho);
  const absl::Cleanup restore = [] { RestoreEcho(); };
  termios silent = settings_with_echo;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  tcsetattr(terminal, TCSAFLUSH, &silent);
  KVORUM_RETURN_IF_ERROR(Write(output, ReadableKey(prompt)));
  std::string password;
  for (char c = 0; password.size() < kMaxPasswordBytes;) {
    const ssize_t count = read(terminal, &c, 1);
    if (count < 0 && errno != EINTR) return absl::ErrnoToStatus(errno, "read the password");
    if (count == 0 || c == '\n' || c == '\r') break;
    if (count > 0) password += c;
  }
  KVORUM_RETURN_IF_ERROR(Write(output, "\n"));
  return password;
}

}  // namespace

void ReserveInputForData() { is_input_reserved = true; }

absl::StatusOr<std::string> PromptPassword(std::string_view prompt) {
  const bool is_typed = IsTerminal(STDIN_FILENO);
  if (!is_typed && !is_input_reserved) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> line, ReadInputLine(kMaxPasswordBytes));
    if (line) return *line;
    return absl::FailedPreconditionError("a password is required, but standard input is empty");
  }
  const int terminal = open("/dev/tty", O_RDWR | O_CLOEXEC);
  if (terminal >= 0) {
    const absl::Cleanup close_terminal = [terminal] { close(terminal); };
    return Ask(prompt, is_typed ? STDIN_FILENO : terminal, terminal);
  }
  if (is_typed) return Ask(prompt, STDIN_FILENO, STDERR_FILENO);
  return absl::FailedPreconditionError(
      "a password is required, but standard input has the command's data, and there is no terminal: set "
      "ETCDCTL_PASSWORD");
}

}  // namespace kvorum::cli
