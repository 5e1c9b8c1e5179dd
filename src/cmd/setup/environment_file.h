#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace kvorum::setup {

/// Converts a file of variables for systemd's EnvironmentFile=, which ignores a line with `export`, and
/// copies that line into the journal. Errors: InvalidArgument with the number of a line, but never its
/// content.
absl::StatusOr<std::string> ToEnvironmentFile(const std::string& text);

}  // namespace kvorum::setup
