#include "bootstrap/received_database.h"

#include "backend/database_file.h"
#include "bbolt/bbolt.h"

namespace kvorum::bootstrap {

absl::StatusOr<std::unique_ptr<backend::ReadView>> OpenReceivedDatabase(const std::string& path,
                                                                        Logger* logger) {
  return backend::IsDatabaseFile(path) ? backend::OpenDatabaseFile(path) : bbolt::OpenFile(path, logger);
}

}  // namespace kvorum::bootstrap
