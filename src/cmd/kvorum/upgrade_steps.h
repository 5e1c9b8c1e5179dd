#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/config/config.h"

namespace kvorum::cmd {

std::string DatabasePath(const config::Config& config);

// The steps of CHANGELOG.md that a machine needs for the upgrade from 1.1.0, each as one line.

std::vector<std::string> FindProxySteps(const config::Config& config);

/// Empty unless 1.1.0 or an earlier release was the last to write the database. The member may be running.
/// Errors: the data directory cannot be read.
absl::StatusOr<std::vector<std::string>> FindMemberSteps(const config::Config& config);

}  // namespace kvorum::cmd
