#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/log.h"
#include "store/backend/backend.h"

namespace kvorum::bootstrap {

/// Opens the database that came with a snapshot (`INDEX.snap.db`), in Kvorum's or etcd's format. Errors:
/// NotFound, DataLoss.
absl::StatusOr<std::unique_ptr<backend::ReadView>> OpenReceivedDatabase(const std::string& path,
                                                                        Logger* logger);

/// Hides the committed history ID of a database in etcd's format. etcd carries that record along, even
/// through a restore, so the ID may be that of an earlier history. The leader writes the right ID again.
absl::StatusOr<std::unique_ptr<backend::ReadView>> WithoutEtcdsHistoryId(
    std::unique_ptr<backend::ReadView> database);

}  // namespace kvorum::bootstrap
