#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "archive/target/target.h"
#include "backend/backend.h"
#include "backend/record_stream.h"
#include "base/clock.h"
#include "base/env.h"
#include "base/log.h"

namespace kvorum::restore {

/// Makes the database that a restore fills. It is durable once it is closed.
class DatabaseMaker {
 public:
  virtual ~DatabaseMaker() = default;

  struct Order {
    std::string directory;  ///< what is there is removed
    backend::AppliedPosition position;
    uint64_t bytes = 0;  ///< about so many
    bool compression = false;
    Logger* logger = nullptr;
  };
  using Made = absl::StatusOr<std::shared_ptr<backend::Backend>>;
  /// `read` gives the records in key order.
  virtual Made OfRecords(const Order& order,
                         absl::FunctionRef<absl::Status(backend::RecordDecoder::Take)> read) = 0;
  virtual Made OfView(const Order& order, std::unique_ptr<backend::ReadView> view) = 0;
};

/// Lives as long as the process.
DatabaseMaker& DatabasesInFiles();

/// What a restore needs from outside. The simulator brings its own.
struct Ports {
  Env& env;
  Logger& logger;
  const Clock& clock = SystemClock();
  DatabaseMaker& databases = DatabasesInFiles();
  std::function<absl::StatusOr<std::unique_ptr<archive::Target>>(const std::string& place,
                                                                 const std::string& key_file, Env*)>
      open_archive = &archive::OpenTarget;
  bool may_wait = true;  ///< for an archive that is about to reach a time
};

}  // namespace kvorum::restore
