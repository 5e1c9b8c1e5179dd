#include "base/crash_report.h"

#include <sys/prctl.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "absl/debugging/symbolize.h"
#include "base/this_thread.h"
#include "base/version.h"
#include "fmt/format.h"
#include "git_revision.h"

// The crashed thread may hold any lock, also the allocator's, so the handler allocates nothing. That rules
// out std::stacktrace. Abseil's own handler would also take SIGTERM, and follows frame pointers, which
// Debian's libraries lack.

namespace kvorum {
namespace {

constexpr std::array kFatalSignals = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
constexpr int kMaxFrames = 64;
/// Standard error may be a pipe that nobody reads, and a supervisor restarts only a process that has ended.
constexpr unsigned kReportTimeoutSeconds = 5;

std::array<struct sigaction, NSIG> actions_before_report;
std::atomic<pid_t> reporting_thread = 0;

template <typename... Arguments>
void PrintLine(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  std::array<char, 512> line{};
  char* const end =
      fmt::format_to_n(line.data(), line.size() - 1, format, std::forward<Arguments>(arguments)...).out;
  *end = '\n';
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, line.data(), end + 1 - line.data());
}

/// `printed` counts the frames, and is negative until the frame that the signal has interrupted.
_Unwind_Reason_Code PrintFrame(_Unwind_Context* context, void* printed) {
  int& count = *static_cast<int*>(printed);
  int is_interrupted = 0;
  const uintptr_t address = _Unwind_GetIPInfo(context, &is_interrupted);
  if (is_interrupted != 0) count = std::max(count, 0);
  if (count < 0 || address == 0) return _URC_NO_REASON;
  // The return address of a function's last call belongs to the next function.
  const uintptr_t inside = is_interrupted != 0 ? address : address - 1;
  std::array<char, 400> name{};
  const bool has_name = absl::Symbolize(std::bit_cast<void*>(inside), name.data(), name.size());
  PrintLine("  #{:<2} {:#014x} {}", count, inside, has_name ? name.data() : "?");
  return ++count < kMaxFrames ? _URC_NO_REASON : _URC_END_OF_STACK;
}

/// Exits with the status that a shell shows for the signal. The first process of a container needs this,
/// because the kernel ignores the default action of a signal that is sent to that process.
[[noreturn]] void ExitAsIfKilled(int number) { _exit(128 + number); }

void EndAfterTimeout() {
  signal(SIGALRM, [](int) { ExitAsIfKilled(SIGABRT); });
  sigset_t alarms;
  sigemptyset(&alarms);
  sigaddset(&alarms, SIGALRM);
  pthread_sigmask(SIG_UNBLOCK, &alarms, nullptr);
  alarm(kReportTimeoutSeconds);
}

void OnFatalSignal(int number, siginfo_t* info, void* /*context*/) {
  pid_t first = 0;
  if (reporting_thread.compare_exchange_strong(first, gettid())) {
    EndAfterTimeout();
    std::array<char, 16> thread{};
    prctl(PR_GET_NAME, thread.data());
    PrintLine("{} {} ({}) has crashed: SIG{} in the thread {}", program_invocation_short_name, kKvorumVersion,
              kGitRevision, sigabbrev_np(number), thread.data());
    int printed = -1;
    _Unwind_Backtrace(PrintFrame, &printed);
  } else if (first != gettid()) {
    while (true) pause();  // until the first thread ends the process
  }
  sigaction(number, &actions_before_report[number], nullptr);
  if (info->si_code > 0 && number != SIGTRAP) return;  // the fault recurs
  if (getpid() == 1) ExitAsIfKilled(number);
  raise(number);
}

}  // namespace

void ReportCrashes() {
  absl::InitializeSymbolizer(program_invocation_name);
  AddSignalStack();
  struct sigaction action{};
  action.sa_sigaction = OnFatalSignal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const int number : kFatalSignals) sigaction(number, &action, &actions_before_report[number]);
}

}  // namespace kvorum
