#pragma once

#include "bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// The one reading of the data directory before a decision. Gives `prepared` its layout, record and origin,
/// and the lock unless there is nothing to lock yet. Errors: FailedPrecondition for the directory of another
/// program.
absl::StatusOr<LocalState> Inspect(const Options& options, Prepared& prepared);

}  // namespace kvorum::bootstrap
