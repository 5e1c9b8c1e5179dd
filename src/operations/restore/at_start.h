#pragma once

#include "absl/status/status.h"
#include "base/config/config.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/restore/ports.h"

namespace kvorum::restore {

/// Checks the flags and the key file without opening the source, which only one machine needs.
absl::Status CheckRestoreFlags(const config::Config& config, const Ports& ports);

/// Fills the data directory from --restore-from, for the single initial member of a new cluster. Removes the
/// leftovers of an earlier attempt. Errors: FailedPrecondition.
absl::Status RestoreAtStart(const config::Config& config, const Ports& ports, const bootstrap::Place& place);

}  // namespace kvorum::restore
