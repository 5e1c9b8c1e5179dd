#pragma once

#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::ctl {

struct ProgramOptions {
  std::vector<std::string> variables{};  ///< "NAME=VALUE", besides our environment
  bool with_input = false;               ///< else its standard input is empty
};

/// Starts a program with its standard output and error being ours. Errors, here and below, are in Go's words:
/// `exec: "x": executable file not found in $PATH`.
absl::StatusOr<pid_t> StartProgram(const std::vector<std::string>& words, const ProgramOptions& options);
/// Errors: its exit status: "exit status 3", "signal: killed".
absl::Status AwaitProgram(pid_t program);
absl::Status RunProgram(const std::vector<std::string>& words, const ProgramOptions& options);

/// From now on, what our programs start stays our descendant when its parent ends. A process group would not
/// do: programs leave it, and it has no terminal.
void AdoptOrphans();
/// Returns whether any got the signal. Zombies do not count.
bool SignalDescendants(int number);

/// Takes the signals that ask a process to end or to reload, in place of dying of them. To be made before any
/// thread is.
class Signals {
 public:
  struct Signal {
    int number = 0;
    bool by_terminal = false;  ///< so that all of our process group has got it
  };
  Signals();
  /// Calls `on_signal` for each, on a thread of its own, until the process ends.
  void Handle(std::function<void(Signal)> on_signal) const;
};

/// From now on such a signal does not end the process, the first time, but makes CheckInterrupt fail: for
/// work that has to say how far it has come.
void CatchInterrupts();
absl::Status CheckInterrupt();

}  // namespace kvorum::ctl
