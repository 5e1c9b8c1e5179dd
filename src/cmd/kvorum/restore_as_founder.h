#pragma once

#include "absl/status/status.h"
#include "base/log.h"
#include "bootstrap/bootstrap.h"
#include "config/config.h"

namespace kvorum::cmd {

/// Fills the data directory from --restore-from, for the only founder of a cluster. What an earlier attempt
/// has left is removed. Errors: those of `kvorumutl restore`.
absl::Status RestoreAsFounder(const config::Config& config, Logger& logger, const bootstrap::Place& place);

}  // namespace kvorum::cmd
