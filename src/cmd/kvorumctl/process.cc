#include "cmd/kvorumctl/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <map>
#include <sstream>
#include <thread>

#include "absl/strings/numbers.h"
#include "base/env.h"
#include "cmd/cli/exit.h"
#include "cmd/kvorumctl/session.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

std::vector<char*> Pointers(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

/// As in Go, SIGINT and SIGTERM count even if they were ignored; under nohup, SIGHUP does not.
std::vector<int> TerminationSignals() {
  std::vector<int> numbers = {SIGINT, SIGTERM};
  for (const int number : {SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2}) {
    struct sigaction now{};
    if (sigaction(number, nullptr, &now) == 0 && now.sa_handler != SIG_IGN) numbers.push_back(number);
  }
  return numbers;
}

sigset_t SetOf(const std::vector<int>& numbers) {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : numbers) sigaddset(&set, number);
  return set;
}

std::atomic<int64_t> interrupted_at_ms{0};  // by the monotonic clock; 0: never

/// `timeout` signals the process and then its group, so only a later signal counts as a second request.
void OnInterrupt(int number) {
  constexpr int64_t kRepeatMs = 1000;
  timespec time{};
  clock_gettime(CLOCK_MONOTONIC, &time);
  const int64_t now_ms = time.tv_sec * 1000 + time.tv_nsec / 1'000'000 + 1;
  int64_t first_ms = 0;
  if (interrupted_at_ms.compare_exchange_strong(first_ms, now_ms) || now_ms - first_ms < kRepeatMs) return;
  signal(number, SIG_DFL);
  raise(number);
}

/// Maps each parent to the running children.
std::multimap<pid_t, pid_t> ProcessTree() {
  std::multimap<pid_t, pid_t> children;
  for (const std::string& name : PosixEnv().ListDirectory("/proc").value_or(std::vector<std::string>())) {
    pid_t process = 0;
    if (!absl::SimpleAtoi(name, &process)) continue;
    std::string stat;  // "PID (NAME) STATE PARENT …", with any bytes in the name
    std::getline(std::ifstream("/proc/" + name + "/stat"), stat, '\0');
    std::istringstream fields(stat.substr(stat.rfind(')') + 1));
    char state = 0;
    pid_t parent = 0;
    if (fields >> state >> parent && state != 'Z') children.emplace(parent, process);
  }
  return children;
}

}  // namespace

CommandLine::CommandLine(std::vector<std::string> words, const std::vector<std::string>& variables)
    : words_(std::move(words)), variables_(variables), arguments_(Pointers(words_)) {
  for (std::string& variable : cli::ProcessEnvironment()) {
    const std::string name = variable.substr(0, variable.find('=') + 1);
    const auto has_name = [&name](const std::string& own) { return own.starts_with(name); };
    if (std::ranges::none_of(variables, has_name)) variables_.push_back(std::move(variable));
  }
  environment_ = Pointers(variables_);
}

absl::Status StartError(const std::string& program, int error) {
  return cli::ExitWith(cli::kExitError,
                       error == ENOENT && !program.contains('/')
                           ? fmt::format("exec: {}: executable file not found in $PATH", Quoted(program))
                           : fmt::format("fork/exec {}: {}", program, strerror(error)));
}

absl::Status OutcomeOf(int status) {
  if (WIFSIGNALED(status)) return cli::ExitWith(255, fmt::format("signal: {}", strsignal(WTERMSIG(status))));
  if (WEXITSTATUS(status) == 0) return absl::OkStatus();
  return cli::ExitWith(WEXITSTATUS(status), fmt::format("exit status {}", WEXITSTATUS(status)));
}

absl::StatusOr<pid_t> StartProgram(const std::vector<std::string>& words, const ProgramOptions& options) {
  const CommandLine line(words, options.variables);
  signal(SIGCHLD, SIG_DFL);  // an ignored SIGCHLD would discard the exit status
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  if (!options.with_input) posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  const sigset_t none = SetOf({});  // the child must not inherit our blocked signals
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int error =
      posix_spawnp(&child, words[0].c_str(), &actions, &attributes, line.arguments(), line.environment());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return StartError(words[0], error);
  return child;
}

absl::Status RunProgram(const std::vector<std::string>& words, const ProgramOptions& options) {
  const absl::StatusOr<pid_t> program = StartProgram(words, options);
  return program.ok() ? AwaitProgram(*program) : program.status();
}

absl::Status AwaitProgram(pid_t program) {
  int status = 0;
  if (TEMP_FAILURE_RETRY(waitpid(program, &status, 0)) < 0)
    return cli::ExitWith(cli::kExitError, fmt::format("wait: {}", strerror(errno)));
  return OutcomeOf(status);
}

void AdoptOrphans() { prctl(PR_SET_CHILD_SUBREAPER, 1); }

bool SignalDescendants(int number) {
  std::multimap<pid_t, pid_t> children = ProcessTree();
  bool any = false;
  for (std::vector<pid_t> parents = {getpid()}; !parents.empty();) {
    const auto child = children.extract(parents.back());
    if (child.empty()) {
      parents.pop_back();
      continue;
    }
    any = kill(child.mapped(), number) == 0 || any;
    parents.push_back(child.mapped());
  }
  return any;
}

Signals::Signals() {
  sigset_t signals = SetOf(TerminationSignals());
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

void Signals::Handle(std::function<void(Signal)> on_signal) const {
  std::thread([on_signal = std::move(on_signal), signals = SetOf(TerminationSignals())] {
    for (siginfo_t info;;) {
      // When a terminal hangs up, possibly only the session leader gets SIGHUP.
      if (sigwaitinfo(&signals, &info) > 0)
        on_signal({info.si_signo, info.si_code == SI_KERNEL && info.si_signo != SIGHUP});
    }
  }).detach();
}

void CatchInterrupts() {
  struct sigaction action{};
  action.sa_handler = &OnInterrupt;
  action.sa_flags = SA_RESTART;
  for (const int number : TerminationSignals()) sigaction(number, &action, nullptr);
}

absl::Status CheckInterrupt() {
  return interrupted_at_ms != 0 ? cli::ExitWith(cli::kExitInterrupted, "interrupted") : absl::OkStatus();
}

}  // namespace kvorum::ctl
