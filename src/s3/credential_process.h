#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace kvorum::s3 {

/// What a shell command prints. It is killed after a minute, or when `give_up` says so. Errors:
/// FailedPrecondition; they never have its output, which may be a secret.
absl::StatusOr<std::string> RunCredentialProcess(std::string command, absl::FunctionRef<bool()> give_up);

}  // namespace kvorum::s3
