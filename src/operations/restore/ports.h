#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/env.h"
#include "base/log.h"
#include "operations/archive/target/target.h"
#include "store/backend/backend.h"
#include "store/backend/record_stream.h"

namespace kvorum::restore {

/// Creates the database that a restore fills. The database is durable once it is closed.
class DatabaseFactory {
 public:
  virtual ~DatabaseFactory() = default;

  struct Order {
    std::string directory;  ///< existing content is removed
    backend::AppliedPosition position;
    uint64_t bytes = 0;  ///< estimated size
    bool compression = false;
    Logger* logger = nullptr;
  };
  using Made = absl::StatusOr<std::shared_ptr<backend::Backend>>;
  /// `read` supplies the records in key order.
  virtual Made OfRecords(const Order& order,
                         absl::FunctionRef<absl::Status(backend::RecordDecoder::Take)> read) = 0;
  virtual Made OfView(const Order& order, std::unique_ptr<backend::ReadView> view) = 0;
};

/// Returns the on-disk implementation, which lives as long as the process.
DatabaseFactory& DatabasesInFiles();

/// The external dependencies of a restore. The simulator supplies its own.
struct Ports {
  Env& env;
  Logger& logger;
  const Clock& clock = SystemClock();
  DatabaseFactory& databases = DatabasesInFiles();
  std::function<absl::StatusOr<std::unique_ptr<archive::Target>>(const std::string& place,
                                                                 const std::string& key_file, Env*)>
      open_archive = &archive::OpenTarget;
  bool may_wait = true;  ///< whether to wait for an archive that will soon reach the requested time
};

}  // namespace kvorum::restore
