#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace kvorum::backend {

/// Checks a database file that nobody writes, before LMDB sees it: the pages of all trees, and that no page
/// has two uses. Reads no large value, and no checksum of a record. Returns the size that the file should
/// have: LMDB does not write free pages at its end.
///
/// Errors: NotFound; DataLoss; FailedPrecondition if it is no database of ours, or of another version.
absl::StatusOr<uint64_t> CheckFile(const std::string& path);

}  // namespace kvorum::backend
