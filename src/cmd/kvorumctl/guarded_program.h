#pragma once

#include <sys/types.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/kvorumctl/process.h"

namespace kvorum::ctl {

/// A program that cannot outlive this process. A guard process stands between the two, and kills the program
/// and all its descendants when the thread that called Start has ended, even by SIGKILL.
class GuardedProgram {
 public:
  /// Errors: as for StartProgram.
  static absl::StatusOr<std::unique_ptr<GuardedProgram>> Start(const std::vector<std::string>& words,
                                                               const ProgramOptions& options);
  /// Kills a program that is still running, with its descendants.
  ~GuardedProgram();
  GuardedProgram(const GuardedProgram&) = delete;
  GuardedProgram& operator=(const GuardedProgram&) = delete;

  pid_t pid() const { return pid_; }
  /// Returns false on timeout.
  bool EndsWithin(std::chrono::nanoseconds time) const;
  /// Returns the status in the form of waitpid. Call this once.
  int Await() const;

 private:
  GuardedProgram(pid_t guard, int reports) : guard_(guard), reports_(reports) {}

  const pid_t guard_;
  const int reports_;  // a pipe with the program's ID, the error of exec, and the status
  pid_t pid_ = 0;
};

}  // namespace kvorum::ctl
