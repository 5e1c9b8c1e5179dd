#include "operations/repair/database_copy.h"

#include <utility>

#include "base/status.h"

namespace kvorum::repair {
namespace {

constexpr size_t kChunkBytes = 1 << 20;

}  // namespace

void DatabaseCopy::Write(std::string path, Done done) {
  if (parts_.env->Exists(path).value_or(false)) return done(absl::OkStatus());
  Replace(std::move(path), std::move(done));
}

void DatabaseCopy::Replace(std::string path, Done done) {
  path_ = std::move(path);
  done_ = std::move(done);
  parts_.member->database().Read(/*with_v2_keys=*/false,
                                 [this](absl::StatusOr<member::DatabaseView> database) {
                                   parts_.background->Post([this, database = std::move(database)]() mutable {
                                     const absl::Status begun = Begin(std::move(database));
                                     Continue(begun.ok() ? WriteChunk() : begun);
                                   });
                                 });
}

absl::Status DatabaseCopy::Begin(absl::StatusOr<member::DatabaseView> database) {
  KVORUM_RETURN_IF_ERROR(database.status());
  KVORUM_ASSIGN_OR_RETURN(stream_, bbolt::FileStream::Create(std::move(database->view), database->position));
  const health::Report own = parts_.member->health().Current().local.report;
  if (own.disks.free_bytes &&
      *own.disks.free_bytes - own.needed_disk_bytes() < static_cast<int64_t>(stream_->size_bytes()))
    return absl::ResourceExhaustedError("the disk has too little free space");
  KVORUM_RETURN_IF_ERROR(parts_.env->CreateDirectories(ParentDirectory(path_)));
  KVORUM_ASSIGN_OR_RETURN(file_, parts_.env->OpenForWriting(temporary_path(), Env::Create::kTruncate));
  return absl::OkStatus();
}

absl::StatusOr<bool> DatabaseCopy::WriteChunk() {
  if (!parts_.scheduler->is_running()) return absl::CancelledError("the member stopped");
  KVORUM_ASSIGN_OR_RETURN(const Bytes chunk, stream_->Next(kChunkBytes));
  if (!chunk.empty()) {
    KVORUM_RETURN_IF_ERROR(file_->Append(chunk.view()));
    return false;
  }
  KVORUM_RETURN_IF_ERROR(file_->Sync());
  KVORUM_RETURN_IF_ERROR(parts_.env->Rename(temporary_path(), path_));
  KVORUM_RETURN_IF_ERROR(parts_.env->SyncDirectory(ParentDirectory(path_)));
  return true;
}

void DatabaseCopy::Continue(const absl::StatusOr<bool>& is_complete) {
  if (is_complete.ok() && !*is_complete) return parts_.background->Post([this] { Continue(WriteChunk()); });
  stream_.reset();
  file_.reset();
  if (!is_complete.ok()) parts_.env->RemoveFile(temporary_path()).IgnoreError();
  std::exchange(done_, nullptr)(is_complete.status());
}

}  // namespace kvorum::repair
