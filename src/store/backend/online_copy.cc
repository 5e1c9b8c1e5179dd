#include "store/backend/online_copy.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/status.h"
#include "store/backend/file_compression.h"

namespace kvorum::backend {
namespace {

/// A step keeps a processor, and then the disk, for less than a millisecond. A put may wait for both.
constexpr uint64_t kStepBytes = 256 << 10;

/// Appends a record of `source` to `target`, and returns how many bytes that has processed.
absl::StatusOr<size_t> CopyRecord(const Table& source, const Table& target, std::string_view key,
                                  std::string_view stored, std::string& buffer) {
  const bool may_be_compressed = source.bucket == Bucket::kKey && source.compression->is_used();
  if (const auto record = may_be_compressed ? CompressedRecord::Parse(stored) : std::nullopt) {
    const compression::SharedDictionary dictionary =
        source.compression->dictionaries().at(record->dictionary);
    if (target.compression->kept_frames().Includes(*record, dictionary)) {
      KVORUM_RETURN_IF_ERROR(AppendCompressedRecord(target, key, *record, dictionary));
      return key.size() + stored.size();
    }
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string_view plain, DecompressRecord(source, key, stored, buffer));
  KVORUM_RETURN_IF_ERROR(PutRecord(target, key, plain, Place::kBehindAll));
  return key.size() + plain.size();
}

}  // namespace

void TurnLock::Lock() {
  absl::MutexLock lock(&mutex_);
  const uint64_t ticket = next_ticket_++;
  while (serving_ != ticket) turn_.Wait(&mutex_);
}

void TurnLock::Unlock() {
  absl::MutexLock lock(&mutex_);
  ++serving_;
  turn_.SignalAll();
}

absl::StatusOr<std::shared_ptr<OnlineCopy>> OnlineCopy::Start(std::shared_ptr<LmdbEnv> source,
                                                              std::string directory,
                                                              uint64_t map_size_bytes) {
  KVORUM_RETURN_IF_ERROR(LmdbEnv::Create(directory));
  KVORUM_ASSIGN_OR_RETURN(auto target, LmdbEnv::Open(directory, map_size_bytes, Durability::kOnSync));
  return std::shared_ptr<OnlineCopy>(new OnlineCopy(std::move(source), std::move(target)));
}

absl::Status OnlineCopy::Run(uint64_t spare_bytes) {
  for (;;) {
    if (cancelled_.load(std::memory_order_relaxed)) return absl::CancelledError("defragmentation cancelled");
    {
      const TurnLockHolder turn(turn_);
      KVORUM_RETURN_IF_ERROR(mirror_status_);
      if (bucket_ == kBucketCount) break;
      KVORUM_RETURN_IF_ERROR(Step());
    }
    KVORUM_RETURN_IF_ERROR(CheckRoom(spare_bytes));
    // Whoever syncs another file meanwhile, such as the log, may have to wait for what is being written here:
    // the file system orders new data before its journal. So never much at a time.
    KVORUM_RETURN_IF_ERROR(target_->WriteOut(WaitFor::kAll));
  }
  return target_->Sync();
}

absl::Status OnlineCopy::CheckRoom(uint64_t spare_bytes) const {
  // The size of the copy is only estimated before, and the copy must leave room for commits.
  std::error_code error;
  const uint64_t available = std::filesystem::space(target_->data_path(), error).available;
  const uint64_t copied = std::filesystem::file_size(target_->data_path(), error);
  if (error || available >= std::max(spare_bytes, std::min<uint64_t>(copied / 8, 64 << 20)))
    return absl::OkStatus();
  return absl::ResourceExhaustedError(target_->data_path() + ": the disk has no room for the copy");
}

absl::Status OnlineCopy::Step() {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * read, source_->BeginRead());
  const absl::Cleanup end = [&] { source_->EndRead(read); };
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * write, target_->BeginWrite());
  absl::Cleanup abort = [&] { mdb_txn_abort(write); };
  LivePages pages = source_->PagesOf(read);
  KVORUM_RETURN_IF_ERROR(source_->CheckRoots(pages));
  uint64_t copied = 0;
  std::string buffer;
  while (bucket_ < kBucketCount && copied < kStepBytes) {
    const auto bucket = static_cast<Bucket>(bucket_);
    const Table table = source_->TableOf(read, bucket);
    RecordCursor cursor(table, RecordCursor::Values::kStored);
    KVORUM_RETURN_IF_ERROR(cursor.Seek(last_key_));
    if (cursor.valid() && cursor.key() == last_key_) KVORUM_RETURN_IF_ERROR(cursor.Next());
    std::string_view last;
    while (cursor.valid() && copied < kStepBytes) {
      KVORUM_ASSIGN_OR_RETURN(const size_t bytes, CopyRecord(table, target_->TableOf(write, bucket),
                                                             cursor.key(), cursor.value(), buffer));
      copied += bytes;
      last = cursor.key();
      KVORUM_RETURN_IF_ERROR(cursor.Next());
    }
    KVORUM_RETURN_IF_ERROR(pages.CheckRange(bucket, last_key_, cursor.valid() ? cursor.key() : ""));
    if (cursor.valid()) {
      last_key_ = std::string(last);
    } else {
      ++bucket_;
      last_key_.clear();
    }
  }
  std::move(abort).Cancel();
  return target_->CommitWrite(write, bucket_ == kBucketCount ? Packing::kTight : Packing::kUnknown);
}

bool OnlineCopy::Reached(Bucket bucket, std::string_view key) const {
  const auto b = static_cast<size_t>(bucket);
  return b < bucket_ || (b == bucket_ && !last_key_.empty() && key <= last_key_);
}

absl::Status OnlineCopy::Commit(absl::FunctionRef<absl::Status()> commit,
                                const std::vector<std::shared_ptr<WriteBuffer>>& buffers) {
  const TurnLockHolder turn(turn_);
  KVORUM_RETURN_IF_ERROR(commit());
  if (mirror_status_.ok()) mirror_status_ = Mirror(buffers);
  return absl::OkStatus();
}

absl::Status OnlineCopy::Mirror(const std::vector<std::shared_ptr<WriteBuffer>>& buffers) {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, target_->BeginWrite());
  absl::Cleanup abort = [&] { mdb_txn_abort(txn); };
  for (const auto& buffer : buffers) {
    const auto apply = [&](const BufferedChange& change) {
      turn_.AssertHeld();
      if (!Reached(change.bucket, change.key)) return absl::OkStatus();
      const Table table = target_->TableOf(txn, change.bucket);
      if (!change.value) return DeleteRecord(table, change.key);
      return PutRecord(table, change.key, *change.value,
                       change.appended ? Place::kBehindAll : Place::kAnywhere);
    };
    KVORUM_RETURN_IF_ERROR(buffer->ForEachChange(apply));
  }
  std::move(abort).Cancel();
  return target_->CommitWrite(txn);
}

absl::Status OnlineCopy::mirror_status() const {
  const TurnLockHolder turn(turn_);
  return mirror_status_;
}

}  // namespace kvorum::backend
