#include "operations/bootstrap/received_database.h"

#include <utility>

#include "base/status.h"
#include "store/backend/changed_view.h"
#include "store/backend/database_file.h"
#include "store/bbolt/bbolt.h"
#include "store/cluster/cluster.h"

namespace kvorum::bootstrap {

absl::StatusOr<std::unique_ptr<backend::ReadView>> OpenReceivedDatabase(const std::string& path,
                                                                        Logger* logger) {
  KVORUM_ASSIGN_OR_RETURN(const bool is_ours, backend::IsDatabaseFile(path));
  return is_ours ? backend::OpenDatabaseFile(path) : bbolt::OpenFile(path, logger);
}

absl::StatusOr<std::unique_ptr<backend::ReadView>> WithoutEtcdsHistoryId(
    std::unique_ptr<backend::ReadView> database) {
  if (!database->file().empty()) return database;
  KVORUM_ASSIGN_OR_RETURN(const auto text, database->Get(backend::Bucket::kCluster, cluster::kHistoryKey));
  if (!identity::ParseHistoryId(text.value_or("")).value_or(identity::HistoryId()).is_committed())
    return database;
  auto changed = std::make_unique<backend::ChangedView>(std::move(database));
  KVORUM_ASSIGN_OR_RETURN(backend::ChangedView::Table* const table,
                          changed->Change(backend::Bucket::kCluster));
  table->erase(std::string(cluster::kHistoryKey));
  return changed;
}

}  // namespace kvorum::bootstrap
