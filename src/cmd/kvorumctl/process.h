#pragma once

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::ctl {

struct ProgramOptions {
  std::vector<std::string> variables{};  ///< "NAME=VALUE", besides our environment
  bool with_input = false;               ///< if false, standard input is empty
  bool with_output = true;               ///< if false, a GuardedProgram's standard output is discarded
};

/// The arguments and the environment of a program, for exec.
class CommandLine {
 public:
  /// `variables` replace inherited ones, because locks may be nested.
  CommandLine(std::vector<std::string> words, const std::vector<std::string>& variables);
  CommandLine(const CommandLine&) = delete;
  CommandLine& operator=(const CommandLine&) = delete;

  char* const* arguments() const { return arguments_.data(); }
  char* const* environment() const { return environment_.data(); }

 private:
  std::vector<std::string> words_;
  std::vector<std::string> variables_;
  std::vector<char*> arguments_;
  std::vector<char*> environment_;
};

/// The error for a program that could not be started. `error` is errno.
absl::Status StartError(const std::string& program, int error);
/// The error for a status of waitpid, or OK.
absl::Status OutcomeOf(int status);

/// Starts a program that inherits standard output and error. Errors, here and below, use Go's wording:
/// `exec: "x": executable file not found in $PATH`.
absl::StatusOr<pid_t> StartProgram(const std::vector<std::string>& words, const ProgramOptions& options);
/// Errors carry the program's exit status: "exit status 3", "signal: killed".
absl::Status AwaitProgram(pid_t program);
absl::Status RunProgram(const std::vector<std::string>& words, const ProgramOptions& options);

/// Makes this process a subreaper, so that orphaned descendants can still be signalled. A separate process
/// group would have no terminal, and programs could leave the group.
void AdoptOrphans();
/// Returns whether any got the signal. Zombies do not count.
bool SignalDescendants(int number);

/// Catches the signals that ask a process to exit or reload. REQUIRES: constructed before any thread starts
class Signals {
 public:
  struct Signal {
    int number = 0;
    bool by_terminal = false;  ///< the whole process group has received the signal
  };
  Signals();
  /// Calls `on_signal` for each signal, on a separate thread, until the process ends.
  void Handle(std::function<void(Signal)> on_signal) const;
};

/// Makes the first such signal fail CheckInterrupt instead of ending the process, so that a command can
/// clean up or report partial progress. Another signal, at least a second later, ends the process.
void CatchInterrupts();
absl::Status CheckInterrupt();

}  // namespace kvorum::ctl
