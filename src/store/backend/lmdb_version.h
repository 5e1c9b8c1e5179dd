#pragma once

#include "absl/status/status.h"

namespace kvorum::backend {

/// Fails unless the loaded LMDB library has the file format of lmdb_format.h. Call this before any database
/// is opened, because another version would make an intact database look corrupt.
absl::Status CheckLmdbVersion();

}  // namespace kvorum::backend
