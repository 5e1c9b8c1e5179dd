#pragma once

#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// Checks the entries of the data directory, as Inspect does first. Writes nothing.
absl::Status CheckDirectory(const Options& options, const Layout& layout);

/// Reads the data directory for one call of Decide. Sets the layout, identity file and origin in `prepared`,
/// and takes the lock if the member directory exists. Errors: FailedPrecondition for another program's
/// directory.
absl::StatusOr<LocalState> Inspect(const Options& options, Prepared& prepared);

}  // namespace kvorum::bootstrap
