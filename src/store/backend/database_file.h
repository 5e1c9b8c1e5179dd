#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "store/backend/backend.h"

namespace kvorum::backend {

/// Whether the file begins with LMDB's magic number. Fails if the file cannot be read.
absl::StatusOr<bool> IsDatabaseFile(const std::string& path);

/// Opens a database file as a view with ReadView::file set. The file may be renamed meanwhile, but not
/// written. Errors: DataLoss; FailedPrecondition if the file is not a Kvorum database.
absl::StatusOr<std::unique_ptr<ReadView>> OpenDatabaseFile(const std::string& path);

/// Reads every byte and checks every record of a file that is not being written. Returns the applied index.
absl::StatusOr<uint64_t> VerifyDatabaseFile(const std::string& path);

}  // namespace kvorum::backend
