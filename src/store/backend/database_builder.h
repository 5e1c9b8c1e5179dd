#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/backend/backend.h"
#include "store/backend/lmdb_env.h"

namespace kvorum::backend {

/// Builds a new database from records in key order. Not thread-safe.
class DatabaseBuilder {
 public:
  /// `directory` exists and is empty. `step_bytes` are written out at a time.
  static absl::StatusOr<std::unique_ptr<DatabaseBuilder>> Create(const std::string& directory,
                                                                 uint64_t map_size_bytes, uint64_t step_bytes,
                                                                 bool compression = false,
                                                                 Readers readers = Readers::kAny);
  ~DatabaseBuilder();
  DatabaseBuilder(const DatabaseBuilder&) = delete;
  DatabaseBuilder& operator=(const DatabaseBuilder&) = delete;

  /// REQUIRES: nothing was put yet
  void Follow(DictionaryPlan plan) { env_->compression().Follow(std::move(plan)); }

  /// Ignores the records of the applied position. REQUIRES: keys ascend within `bucket`
  absl::Status Put(Bucket bucket, std::string_view key, std::string_view value,
                   const compression::CompressedValue* offered = nullptr);
  /// The same for a compressed record of Bucket::kKey, which keeps its frame.
  absl::Status PutCompressed(std::string_view key, const CompressedRecord& record,
                             const compression::SharedDictionary& dictionary);

  /// Writes the position and syncs the file. No Put may follow.
  absl::StatusOr<std::shared_ptr<LmdbEnv>> Finish(AppliedPosition position);

 private:
  DatabaseBuilder(std::shared_ptr<LmdbEnv> env, uint64_t step_bytes)
      : env_(std::move(env)), step_bytes_(step_bytes) {}

  absl::StatusOr<Table> TableOf(Bucket bucket);
  /// Commits when a step is full.
  absl::Status Count(size_t bytes);
  absl::Status Commit();
  /// The position's records sort among the other records, so they cannot be appended.
  absl::Status PutPosition(AppliedPosition position);

  std::shared_ptr<LmdbEnv> env_;
  const uint64_t step_bytes_;
  MDB_txn* txn_ = nullptr;
  uint64_t uncommitted_ = 0;
};

}  // namespace kvorum::backend
