#pragma once

#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// Reads the data directory for one call of Decide. Sets the layout, identity file and origin in `prepared`,
/// and takes the lock if the member directory exists. Errors: FailedPrecondition for another program's
/// directory.
absl::StatusOr<LocalState> Inspect(const Options& options, Prepared& prepared);

}  // namespace kvorum::bootstrap
