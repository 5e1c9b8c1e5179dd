#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "operations/restore/ports.h"
#include "store/backend/memory_backend.h"

namespace kvorum::sim {

/// Lets the production restore code fill an in-memory database.
class MemoryDatabases final : public restore::DatabaseFactory {
 public:
  Made OfRecords(const Order& order,
                 absl::FunctionRef<absl::Status(backend::RecordDecoder::Take)> read) override {
    last_ = backend::MemoryBackend::Create();
    last_->BeginEntry();
    const absl::Status status =
        read([this](backend::Bucket bucket, std::string_view key, std::string_view value) {
          last_->Put(bucket, key, Bytes::Copy(value));
          return absl::OkStatus();
        });
    last_->EndEntry(order.position);
    KVORUM_RETURN_IF_ERROR(status);
    return last_;
  }
  Made OfView(const Order&, std::unique_ptr<backend::ReadView>) override {
    return absl::UnimplementedError("a simulated machine has no file of a database");
  }

  /// The durable contents of the last restored database.
  std::unique_ptr<backend::MemoryBackend> Take() { return std::exchange(last_, nullptr)->Crash(); }

 private:
  std::shared_ptr<backend::MemoryBackend> last_;
};

}  // namespace kvorum::sim
