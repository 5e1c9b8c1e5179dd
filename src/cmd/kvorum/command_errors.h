#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "base/json_logger.h"

namespace kvorum::cmd {

inline constexpr int kExitFailure = 1;

/// Prints a command-line error to standard error, before and after the usage. Returns the exit status.
int UsageError(std::string_view error, std::string_view usage);

/// Flushes the log, and prints `cause` to standard error. Returns the exit status.
int Fail(const absl::Status& cause, JsonLogger& logger);

}  // namespace kvorum::cmd
