#include "cmd/kvorumctl/guarded_program.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <csignal>
#include <optional>

namespace kvorum::ctl {
namespace {

/// Tells the guard to kill its descendants.
constexpr int kAbandoned = SIGPWR;
constexpr int kExecFailed = 127;

void Send(int pipe, int number) {
  if (write(pipe, &number, sizeof number) < 0) return;  // the reader has ended
}

std::optional<int> Receive(int pipe) {
  int number = 0;
  return TEMP_FAILURE_RETRY(read(pipe, &number, sizeof number)) > 0 ? std::optional(number) : std::nullopt;
}

/// In a child of `guard`. Sends errno if the program cannot be started.
[[noreturn]] void Execute(const CommandLine& line, const ProgramOptions& options, pid_t guard, int errors) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != guard) _exit(kExecFailed);
  const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
  if (!options.with_input) dup2(nothing, STDIN_FILENO);
  if (!options.with_output) dup2(nothing, STDOUT_FILENO);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  execvpe(line.arguments()[0], line.arguments(), line.environment());
  Send(errors, errno);
  _exit(kExecFailed);
}

/// Returns the program's status, once the program has ended.
int Supervise(pid_t program) {
  sigset_t wanted;
  sigemptyset(&wanted);
  sigaddset(&wanted, SIGCHLD);
  sigaddset(&wanted, kAbandoned);
  bool is_killed = false;
  while (!is_killed && sigwaitinfo(&wanted, nullptr) != kAbandoned) {
    int status = 0;
    for (pid_t ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended != program) continue;
      // SIGKILL may have hit the whole process group.
      is_killed = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
      if (!is_killed) return status;
    }
  }
  // The children of a killed process become the guard's.
  while (SignalDescendants(SIGKILL) && wait(nullptr) > 0) {
  }
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
  return SIGKILL;
}

[[noreturn]] void Guard(const CommandLine& line, const ProgramOptions& options, pid_t parent, int reports) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  prctl(PR_SET_NAME, "program-guard");  // so that `pkill kvorumctl` spares the guard
  prctl(PR_SET_PDEATHSIG, kAbandoned);
  AdoptOrphans();
  std::array<int, 2> errors{};
  if (getppid() != parent || pipe2(errors.data(), O_CLOEXEC) != 0) _exit(1);
  const pid_t guard = getpid();
  const pid_t program = fork();
  if (program == 0) Execute(line, options, guard, errors[1]);
  const int fork_error = program < 0 ? errno : 0;
  setpgid(0, 0);  // the program stays in the parent's group
  close(errors[1]);
  Send(reports, program);
  Send(reports, Receive(errors[0]).value_or(fork_error));
  // The guard must not keep the parent's connections and pipes open.
  dup2(reports, STDIN_FILENO);
  close_range(STDOUT_FILENO, UINT_MAX, 0);
  if (program > 0) Send(STDIN_FILENO, Supervise(program));
  _exit(0);
}

}  // namespace

absl::StatusOr<std::unique_ptr<GuardedProgram>> GuardedProgram::Start(const std::vector<std::string>& words,
                                                                      const ProgramOptions& options) {
  const CommandLine line(words, options.variables);
  signal(SIGCHLD, SIG_DFL);  // an ignored SIGCHLD would discard the exit status
  std::array<int, 2> reports{};
  if (pipe2(reports.data(), O_CLOEXEC) != 0) return StartError(words[0], errno);
  const pid_t parent = getpid();
  const pid_t guard = fork();
  if (guard == 0) Guard(line, options, parent, reports[1]);
  const int fork_error = guard < 0 ? errno : ECHILD;
  close(reports[1]);
  std::unique_ptr<GuardedProgram> program(new GuardedProgram(guard, reports[0]));
  program->pid_ = Receive(reports[0]).value_or(0);
  if (const int error = Receive(reports[0]).value_or(fork_error); error != 0)
    return StartError(words[0], error);
  return program;
}

GuardedProgram::~GuardedProgram() {
  close(reports_);
  if (guard_ < 0) return;
  kill(guard_, kAbandoned);
  TEMP_FAILURE_RETRY(waitpid(guard_, nullptr, 0));
}

bool GuardedProgram::EndsWithin(std::chrono::nanoseconds time) const {
  pollfd report{.fd = reports_, .events = POLLIN, .revents = 0};
  const int64_t milliseconds = std::chrono::ceil<std::chrono::milliseconds>(time).count();
  return TEMP_FAILURE_RETRY(poll(&report, 1, static_cast<int>(std::min<int64_t>(milliseconds, INT_MAX)))) > 0;
}

int GuardedProgram::Await() const { return Receive(reports_).value_or(SIGKILL); }

}  // namespace kvorum::ctl
