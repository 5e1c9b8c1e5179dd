#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "backend/backend.h"
#include "base/log.h"

namespace kvorum::bootstrap {

/// Opens the database that came with a snapshot (`INDEX.snap.db`), in Kvorum's or etcd's format. Errors:
/// NotFound, DataLoss.
absl::StatusOr<std::unique_ptr<backend::ReadView>> OpenReceivedDatabase(const std::string& path,
                                                                        Logger* logger);

}  // namespace kvorum::bootstrap
