#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace kvorum::s3 {

/// Returns the output of a shell command. Kills the command after a minute, or when `give_up` returns true.
/// Errors: FailedPrecondition, without the output, which may be secret.
absl::StatusOr<std::string> RunCredentialProcess(std::string command, absl::FunctionRef<bool()> give_up);

}  // namespace kvorum::s3
