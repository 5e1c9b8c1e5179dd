#include "peer/snapshot_file.h"

#include "backend/backend_format.h"
#include "base/status.h"
#include "fmt/format.h"
#include "snap/snapshotter.h"

namespace kvorum::peer {

namespace {
/// The disk gets the file piece by piece: one long sync at the end would hold up the log's.
constexpr uint64_t kSyncBytes = 16 << 20;
constexpr uint64_t kStepBytes = 1 << 20;

}  // namespace

ReceivedDatabase::ReceivedDatabase(Env* env, std::string directory, raft::Index index, uint64_t serial)
    : env_(env),
      directory_(std::move(directory)),
      temporary_path_(fmt::format("{}/db.tmp{:016x}-{}", directory_, index.value(), serial)),
      path_(fmt::format("{}/{}", directory_, snap::DatabaseName(index))) {}

ReceivedDatabase::~ReceivedDatabase() {
  env_->RemoveTree(temporary_path_).IgnoreError();  // the next start does it
}

absl::Status ReceivedDatabase::Append(std::string_view data) {
  size_ += data.size();
  return Write(data);
}

absl::Status ReceivedDatabase::GiveName(const std::string& path) {
  KVORUM_RETURN_IF_ERROR(env_->Rename(path, path_));
  return env_->SyncDirectory(directory_);
}

absl::Status SnapshotFile::Write(std::string_view data) {
  if (file_ == nullptr) {
    KVORUM_ASSIGN_OR_RETURN(file_, env().OpenForWriting(temporary_path(), Env::Create::kTruncate));
  }
  KVORUM_RETURN_IF_ERROR(file_->Append(data));
  if (size() - synced_ < kSyncBytes) return absl::OkStatus();
  synced_ = size();
  return file_->Sync();
}

absl::Status SnapshotFile::Finish() {
  if (file_ == nullptr) return absl::InvalidArgumentError("a snapshot without a database");
  KVORUM_RETURN_IF_ERROR(file_->Sync());
  KVORUM_RETURN_IF_ERROR(file_->Close());
  file_.reset();
  return GiveName(temporary_path());
}

absl::Status SnapshotRecords::Write(std::string_view data) {
  if (builder_ == nullptr) {
    KVORUM_RETURN_IF_ERROR(env().CreateDirectories(temporary_path()));
    KVORUM_ASSIGN_OR_RETURN(
        builder_, backend::DatabaseBuilder::Create(temporary_path(), options_.map_size_bytes, kStepBytes,
                                                   options_.compression));
  }
  const auto decode = [this](std::string_view bytes) {
    return decoder_.Append(bytes,
                           [this](backend::Bucket bucket, std::string_view key, std::string_view value) {
                             return builder_->Put(bucket, key, value);
                           });
  };
  return options_.comes_in_blocks ? blocks_.Feed(data, decode) : decode(data);
}

absl::Status SnapshotRecords::Finish() {
  if (!decoder_.ended()) return absl::InvalidArgumentError("a database without its end");
  KVORUM_RETURN_IF_ERROR(builder_->Finish(position_).status());
  builder_.reset();
  return GiveName(fmt::format("{}/{}", temporary_path(), backend::kDataFile));
}

}  // namespace kvorum::peer
