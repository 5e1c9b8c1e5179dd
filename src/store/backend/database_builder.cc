#include "store/backend/database_builder.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/status.h"
#include "store/backend/backend_format.h"
#include "store/backend/records.h"

namespace kvorum::backend {

absl::StatusOr<std::unique_ptr<DatabaseBuilder>> DatabaseBuilder::Create(const std::string& directory,
                                                                         uint64_t map_size_bytes,
                                                                         uint64_t step_bytes,
                                                                         bool compression, Readers readers) {
  KVORUM_RETURN_IF_ERROR(LmdbEnv::Create(directory));
  KVORUM_ASSIGN_OR_RETURN(auto env, LmdbEnv::Open(directory, map_size_bytes, Durability::kOnSync, readers));
  env->compression().Turn(compression);
  return std::unique_ptr<DatabaseBuilder>(new DatabaseBuilder(std::move(env), step_bytes));
}

DatabaseBuilder::~DatabaseBuilder() {
  if (txn_ != nullptr) mdb_txn_abort(txn_);
}

absl::Status DatabaseBuilder::Put(Bucket bucket, std::string_view key, std::string_view value,
                                  const compression::CompressedValue* offered) {
  if (bucket == Bucket::kMeta && (key == kConsistentIndexKey || key == kTermKey)) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const Table table, TableOf(bucket));
  KVORUM_RETURN_IF_ERROR(PutRecord(table, key, value, Place::kBehindAll, offered));
  return Count(key.size() + value.size());
}

absl::Status DatabaseBuilder::PutCompressed(std::string_view key, const CompressedRecord& record,
                                            const compression::SharedDictionary& dictionary) {
  KVORUM_ASSIGN_OR_RETURN(const Table table, TableOf(Bucket::kKey));
  KVORUM_RETURN_IF_ERROR(AppendCompressedRecord(table, key, record, dictionary));
  return Count(key.size() + std::max(record.summary.size() + record.frame.size(),
                                     record.plain_bytes / CompressedRecord::kMaxRatio));
}

absl::StatusOr<Table> DatabaseBuilder::TableOf(Bucket bucket) {
  if (txn_ == nullptr) {
    KVORUM_ASSIGN_OR_RETURN(txn_, env_->BeginWrite());
  }
  return env_->TableOf(txn_, bucket);
}

absl::Status DatabaseBuilder::Count(size_t bytes) {
  uncommitted_ += bytes;
  return uncommitted_ < step_bytes_ ? absl::OkStatus() : Commit();
}

absl::Status DatabaseBuilder::Commit() {
  if (txn_ == nullptr) return absl::OkStatus();
  uncommitted_ = 0;
  KVORUM_RETURN_IF_ERROR(env_->CommitWrite(std::exchange(txn_, nullptr)));
  return env_->WriteOut(WaitFor::kWhatWasBegun);
}

absl::Status DatabaseBuilder::PutPosition(AppliedPosition position) {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, env_->BeginWrite());
  absl::Cleanup abort = [&] { mdb_txn_abort(txn); };
  for (const auto& [key, number] :
       {std::pair(kConsistentIndexKey, position.index), std::pair(kTermKey, position.term)}) {
    const Bytes value = BigEndian64(number);
    KVORUM_RETURN_IF_ERROR(PutRecord(env_->TableOf(txn, Bucket::kMeta), key, value.view(), Place::kAnywhere));
  }
  std::move(abort).Cancel();
  return env_->CommitWrite(txn, Packing::kTight);
}

absl::StatusOr<std::shared_ptr<LmdbEnv>> DatabaseBuilder::Finish(AppliedPosition position) {
  KVORUM_RETURN_IF_ERROR(Commit());
  KVORUM_RETURN_IF_ERROR(PutPosition(position));
  KVORUM_RETURN_IF_ERROR(env_->Sync());
  return std::move(env_);
}

}  // namespace kvorum::backend
