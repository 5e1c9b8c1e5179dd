#pragma once

#include "absl/status/status.h"
#include "bootstrap/bootstrap.h"
#include "config/config.h"
#include "restore/ports.h"

namespace kvorum::restore {

/// Fills the data directory from --restore-from, for the only founder of a cluster. What an earlier attempt
/// has left is removed. Errors: FailedPrecondition.
absl::Status RestoreAtStart(const config::Config& config, const Ports& ports, const bootstrap::Place& place);

}  // namespace kvorum::restore
