#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "backend/backend.h"

namespace kvorum::backend {

/// Whether the file is a database of this backend, by its first bytes. False where it cannot be read.
absl::StatusOr<bool> IsDatabaseFile(const std::string& path);

/// A whole database file as a view that says where it came from (ReadView::file). The file may be renamed
/// meanwhile, but not written. Errors: DataLoss, FailedPrecondition where it is no database of ours.
absl::StatusOr<std::unique_ptr<ReadView>> OpenDatabaseFile(const std::string& path);

/// Reads every byte and checks every record of a file that nobody writes. Returns the index that it has
/// applied.
absl::StatusOr<uint64_t> VerifyDatabaseFile(const std::string& path);

}  // namespace kvorum::backend
