#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::cli {

inline constexpr size_t kMaxPasswordBytes = 64 << 10;

/// Declares that standard input carries the command's data, so that no line of it becomes a password.
void ReserveInputForData();

/// Asks at the terminal, without echo. If standard input is redirected and not reserved, its next line is the
/// password instead, as with etcdctl. Errors: FailedPrecondition if neither can supply a password.
absl::StatusOr<std::string> PromptPassword(std::string_view prompt);

}  // namespace kvorum::cli
