#pragma once

#include "absl/status/status.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/salvage.h"

namespace kvorum::bootstrap {

/// The history of a directory without an identity file, before its database is opened.
identity::HistoryId HistoryOf(const Salvage& salvage, const std::string& origin);

/// Sets `prepared.start.history` from the identity file and the database. The first start after a restore
/// also replaces the old cluster's ID in the database. Errors: FailedPrecondition if the flags describe
/// another member than the one that the directory belongs to.
absl::Status IdentifyDirectory(const Options& options, backend::Backend& backend, Prepared& prepared);

/// Commits what was written to `backend` outside of a Raft log entry, and waits for the disk.
/// Names the data that a restore begins with. Ignores the history before `revision`, so that members whose
/// databases were compacted differently can still be restored together.
absl::StatusOr<std::string> DescribePoint(backend::ReadView& view, int64_t revision);

absl::Status CommitAndWait(backend::Backend& backend);

}  // namespace kvorum::bootstrap
