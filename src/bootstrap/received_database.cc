#include "bootstrap/received_database.h"

#include "backend/database_file.h"
#include "base/status.h"
#include "bbolt/bbolt.h"

namespace kvorum::bootstrap {

absl::StatusOr<std::unique_ptr<backend::ReadView>> OpenReceivedDatabase(const std::string& path,
                                                                        Logger* logger) {
  KVORUM_ASSIGN_OR_RETURN(const bool is_ours, backend::IsDatabaseFile(path));
  return is_ours ? backend::OpenDatabaseFile(path) : bbolt::OpenFile(path, logger);
}

}  // namespace kvorum::bootstrap
