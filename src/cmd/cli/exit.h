#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace kvorum::cli {

/// Exit statuses of etcd's tools (docs/internals/etcd/ctl.md, "Exit status").
enum ExitStatus : int {
  kExitError = 1,
  kExitBadConnection = 2,
  kExitInvalidInput = 3,
  kExitBadFeature = 4,  ///< a value or an output format that a command does not have
  kExitInterrupted = 5,
  kExitDataLost = 6,      ///< Kvorum's own: `salvage` has made a data directory, but without some data
  kExitDeletedAgain = 7,  ///< Kvorum's own: Kubernetes has deleted objects that `rollback` restored
  kExitLockHeld = 75,     ///< Kvorum's own: `lock --timeout` has given up
  kExitBadArguments = 128,
};

/// An error that ends the program with `status`. The program prints "Error: TEXT" unless `text` is empty, and
/// then `advice` on a separate line.
absl::Status ExitWith(int status, std::string_view text, std::string_view advice = "");

/// 0 for OK, kExitError for errors that do not come from ExitWith.
int ExitStatusOf(const absl::Status& status);
/// Whether `status` comes from ExitWith.
bool HasExitStatus(const absl::Status& status);
/// The same error, with one more line of advice.
absl::Status WithAdvice(const absl::Status& status, std::string_view advice);
std::string AdviceOf(const absl::Status& status);
/// The message and the advice, which may name the cause, on one line.
std::string OneLineText(const absl::Status& status);
/// The text for standard error.
std::string ErrorText(const absl::Status& status);

}  // namespace kvorum::cli
