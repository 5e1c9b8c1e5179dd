#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace kvorum::backend {

/// Checks a database file that is not being written, before LMDB opens it: the pages of all trees, and that
/// no page is used twice. Reads no large value and no record checksum. Returns the file's nominal size, which
/// includes trailing free pages that LMDB never wrote.
///
/// Errors: NotFound; DataLoss; FailedPrecondition for another program's file or an unknown format version.
absl::StatusOr<uint64_t> CheckFile(const std::string& path);

}  // namespace kvorum::backend
