#include "operations/restore/ports.h"

#include <algorithm>
#include <utility>

#include "base/await_status.h"
#include "base/cpu_limit.h"
#include "base/status.h"
#include "store/backend/database_builder.h"
#include "store/backend/lmdb_backend.h"

namespace kvorum::restore {
namespace {

using backend::LmdbOptions;

/// How much data may wait to be written to disk while more is decompressed.
constexpr uint64_t kBufferBytes = 16 << 20;
/// The one thread that writes could not keep up with more.
constexpr size_t kMaxThreads = 8;

class InFiles final : public DatabaseFactory {
 public:
  Made OfRecords(const Order& order,
                 absl::FunctionRef<absl::Status(backend::RecordDecoder::Take)> read) override {
    KVORUM_RETURN_IF_ERROR(PosixEnv().RemoveTree(order.directory));
    KVORUM_RETURN_IF_ERROR(PosixEnv().CreateDirectories(order.directory));
    KVORUM_ASSIGN_OR_RETURN(
        auto builder, backend::DatabaseBuilder::Create(order.directory, LmdbOptions::MapSizeFor(order.bytes),
                                                       LmdbOptions::kQuickStepBytes, order.compression));
    KVORUM_RETURN_IF_ERROR(
        read([&builder](backend::Bucket bucket, std::string_view key, std::string_view value) {
          return builder->Put(bucket, key, value);
        }));
    KVORUM_RETURN_IF_ERROR(builder->Finish(order.position).status());
    builder.reset();
    return Open(order);
  }

  Made OfView(const Order& order, std::unique_ptr<backend::ReadView> view) override {
    KVORUM_RETURN_IF_ERROR(PosixEnv().RemoveTree(order.directory));
    KVORUM_ASSIGN_OR_RETURN(std::shared_ptr<backend::Backend> database, Open(order));
    KVORUM_RETURN_IF_ERROR(
        AwaitStatus([&](auto done) { database->Replace(std::move(view), order.position, done); }));
    return database;
  }

 private:
  static Made Open(const Order& order) {
    return backend::OpenLmdbBackend({.directory = order.directory,
                                     .batch_limit_writes = UINT64_MAX,
                                     .buffer_limit_bytes = kBufferBytes,
                                     .map_size_bytes = LmdbOptions::MapSizeFor(order.bytes),
                                     .replace_step_bytes = LmdbOptions::kQuickStepBytes,
                                     .replace_threads = std::min(CpuLimit(), kMaxThreads),
                                     .takes_files = false,
                                     .durable_at_close = true,
                                     .compression = order.compression,
                                     .logger = order.logger});
  }
};

}  // namespace

DatabaseFactory& DatabasesInFiles() {
  static InFiles databases;
  return databases;
}

}  // namespace kvorum::restore
