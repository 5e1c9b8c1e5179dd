#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "store/backend/backend.h"

namespace kvorum::restore {

/// Returns a view of `view` without deletions, and without the values that later changes have replaced or
/// deleted. The changes of the last revision all stay, so the database keeps its revision. Only for a
/// database that is then compacted at a later revision. Reads all records once, and keeps the names of the
/// changed keys in memory. Errors: DataLoss.
absl::StatusOr<std::unique_ptr<backend::ReadView>> WithoutHistory(std::unique_ptr<backend::ReadView> view);

}  // namespace kvorum::restore
