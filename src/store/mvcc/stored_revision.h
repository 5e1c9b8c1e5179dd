#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "store/backend/backend.h"

namespace kvorum::mvcc {

/// The revision of the last record in a database, or 1. Needs no open store.
absl::StatusOr<int64_t> StoredRevision(backend::ReadView& view);

}  // namespace kvorum::mvcc
