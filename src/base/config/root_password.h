#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::config {

/// The password in the content of --root-password-file. Errors: InvalidArgument, without the password.
absl::StatusOr<std::string> ParseRootPassword(std::string_view content);

/// Whether `password` begins or ends with white space, which is part of the password, but rarely meant to be.
bool HasOuterSpace(const std::string& password);

}  // namespace kvorum::config
