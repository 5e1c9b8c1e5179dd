#include "node/peer/snapshot_file.h"

#include "base/status.h"
#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/database_builder.h"

namespace kvorum::peer {

namespace {
/// The disk gets the file piece by piece: one long sync at the end would hold up the log's.
constexpr uint64_t kSyncBytes = 16 << 20;
constexpr uint64_t kStepBytes = 1 << 20;

/// A file or directory that is removed with this.
class Draft {
 public:
  explicit Draft(SnapshotPlace where)
      : place(std::move(where)),
        path(fmt::format("{}/db.tmp{:016x}-{}", place.directory, place.position.index, place.serial)) {}
  ~Draft() { place.env->RemoveTree(path).IgnoreError(); }  // else the next start does it
  Draft(const Draft&) = delete;
  Draft& operator=(const Draft&) = delete;

  /// `file`, which is durable, gets the right name.
  absl::Status Publish(const std::string& file) const {
    const std::string name = snap::DatabaseName(raft::Index(place.position.index));
    KVORUM_RETURN_IF_ERROR(place.env->Rename(file, fmt::format("{}/{}", place.directory, name)));
    return place.env->SyncDirectory(place.directory);
  }

  const SnapshotPlace place;
  const std::string path;
};

class ReceivedFile final : public ReceivedDatabase {
 public:
  explicit ReceivedFile(SnapshotPlace place) : draft_(std::move(place)) {}

  absl::Status Append(std::string_view data) override {
    if (file_ == nullptr) {
      KVORUM_ASSIGN_OR_RETURN(file_, draft_.place.env->OpenForWriting(draft_.path, Env::Create::kTruncate));
    }
    KVORUM_RETURN_IF_ERROR(file_->Append(data));
    if ((unsynced_ += data.size()) < kSyncBytes) return absl::OkStatus();
    unsynced_ = 0;
    return file_->Sync();
  }

  absl::Status Finish() override {
    if (file_ == nullptr) return absl::InvalidArgumentError("the snapshot has no database");
    KVORUM_RETURN_IF_ERROR(file_->Sync());
    KVORUM_RETURN_IF_ERROR(file_->Close());
    file_.reset();
    return draft_.Publish(draft_.path);
  }

 private:
  const Draft draft_;
  std::unique_ptr<WritableFile> file_;  // null before the first Append and after Finish
  uint64_t unsynced_ = 0;
};

class ReceivedRecords final : public ReceivedDatabase {
 public:
  explicit ReceivedRecords(std::unique_ptr<RecordSink> sink) : sink_(std::move(sink)) {}

  absl::Status Append(std::string_view data) override {
    return decoder_.Append(
        data, [this](backend::Bucket bucket, std::string_view key, std::string_view value) {
          const bool is_compressed = bucket == backend::Bucket::kKey && backend::CompressedRecord::Is(value);
          return is_compressed ? PutCompressed(key, value) : sink_->Put(bucket, key, value);
        });
  }

  absl::Status Finish() override {
    return decoder_.ended() ? sink_->Finish()
                            : absl::InvalidArgumentError("the snapshot's database is truncated");
  }

 private:
  absl::Status PutCompressed(std::string_view key, std::string_view stored) {
    const std::optional<backend::CompressedRecord> record = backend::CompressedRecord::Parse(stored);
    if (!record) return absl::DataLossError("malformed compressed record");
    KVORUM_ASSIGN_OR_RETURN(const compression::SharedDictionary dictionary, decoder_.DictionaryOf(*record));
    return sink_->PutCompressed(key, *record, dictionary);
  }

  const std::unique_ptr<RecordSink> sink_;
  backend::RecordDecoder decoder_;
};

class DatabaseFile final : public RecordSink {
 public:
  DatabaseFile(SnapshotPlace place, uint64_t map_size_bytes, bool compression, uint64_t min_epoch)
      : draft_(std::move(place)),
        map_size_bytes_(map_size_bytes),
        compression_(compression),
        min_epoch_(min_epoch) {}

  absl::Status Put(backend::Bucket bucket, std::string_view key, std::string_view value) override {
    if (builder_ == nullptr) KVORUM_RETURN_IF_ERROR(Begin());
    return builder_->Put(bucket, key, value);
  }

  absl::Status PutCompressed(std::string_view key, const backend::CompressedRecord& record,
                             const compression::SharedDictionary& dictionary) override {
    if (builder_ == nullptr) KVORUM_RETURN_IF_ERROR(Begin());
    return builder_->PutCompressed(key, record, dictionary);
  }

  absl::Status Finish() override {
    if (builder_ == nullptr) KVORUM_RETURN_IF_ERROR(Begin());
    KVORUM_RETURN_IF_ERROR(builder_->Finish(draft_.place.position).status());
    builder_.reset();
    return draft_.Publish(fmt::format("{}/{}", draft_.path, backend::kDataFile));
  }

 private:
  absl::Status Begin() {
    KVORUM_RETURN_IF_ERROR(draft_.place.env->CreateDirectories(draft_.path));
    // At a stop, another thread drops it.
    KVORUM_ASSIGN_OR_RETURN(
        builder_, backend::DatabaseBuilder::Create(draft_.path, map_size_bytes_, kStepBytes, compression_,
                                                   backend::Readers::kNone));
    builder_->Follow({.min_epoch = min_epoch_});
    return absl::OkStatus();
  }

  const Draft draft_;
  const uint64_t map_size_bytes_;
  const bool compression_;
  const uint64_t min_epoch_;
  std::unique_ptr<backend::DatabaseBuilder> builder_;  // null before the first Put and after Finish
};

}  // namespace

absl::Status RecordSink::PutCompressed(std::string_view key, const backend::CompressedRecord& record,
                                       const compression::SharedDictionary& dictionary) {
  std::string buffer;
  KVORUM_ASSIGN_OR_RETURN(const std::string_view plain, record.Decompress(dictionary.get(), buffer));
  return Put(backend::Bucket::kKey, key, plain);
}

std::unique_ptr<ReceivedDatabase> ReceiveFile(SnapshotPlace place) {
  return std::make_unique<ReceivedFile>(std::move(place));
}

std::unique_ptr<ReceivedDatabase> ReceiveRecords(std::unique_ptr<RecordSink> sink) {
  return std::make_unique<ReceivedRecords>(std::move(sink));
}

std::unique_ptr<RecordSink> NewDatabaseFile(SnapshotPlace place, uint64_t map_size_bytes, bool compression,
                                            uint64_t min_epoch) {
  return std::make_unique<DatabaseFile>(std::move(place), map_size_bytes, compression, min_epoch);
}

}  // namespace kvorum::peer
