#pragma once

#include "absl/status/status.h"
#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// Makes `prepared` the only member of its cluster, under the same IDs. Appends the entries that remove all
/// other members, and applies the whole log, so that the member never contacts the others. If the log can
/// lack committed entries, also raises the revision (raise.h), and replaces the log by a snapshot. Errors:
/// DataLoss; apply::RemovedError; those of the log and the database. REQUIRES: the log is not empty
absl::Status ForceNewCluster(const Options& options, backend::Backend& backend, Prepared& prepared);

}  // namespace kvorum::bootstrap
