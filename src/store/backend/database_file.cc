#include "store/backend/database_file.h"

#include <utility>

#include "base/env.h"
#include "base/status.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_env.h"
#include "store/backend/records.h"

namespace kvorum::backend {
namespace {

class FileView final : public ReadView {
 public:
  using Visit = absl::FunctionRef<bool(std::string_view, std::string_view)>;

  FileView(std::string path, std::shared_ptr<LmdbEnv> env, MDB_txn* txn)
      : path_(std::move(path)), env_(std::move(env)), txn_(txn) {}
  ~FileView() override { env_->EndRead(txn_); }

  absl::StatusOr<std::optional<std::string_view>> Get(Bucket bucket, std::string_view key) override {
    KVORUM_ASSIGN_OR_RETURN(const auto stored, GetRecord(env_->TableOf(txn_, bucket), key));
    if (!stored) return std::nullopt;
    return Open(bucket, key, *stored);
  }

  absl::StatusOr<std::string_view> Decompress(Bucket bucket, std::string_view key, std::string_view value,
                                              std::string& buffer) override {
    return DecompressRecord(env_->TableOf(txn_, bucket), key, value, buffer);
  }

  size_t PlainSize(std::string_view value) const override {
    return is_compressed_file() ? CompressedRecord::PlainSize(value) : value.size();
  }
  compression::SharedDictionary dictionary(size_t number) const override {
    return env_->compression().dictionaries().at(number);
  }

  absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to, Visit visit) override {
    return ScanAs(RecordCursor::Values::kWhole, bucket, from, to, visit);
  }
  absl::Status ScanStored(Bucket bucket, std::string_view from, Visit visit) override {
    return ScanAs(RecordCursor::Values::kStored, bucket, from, "", visit);
  }

  std::string_view file() const override { return path_; }
  bool is_compressed_file() const override { return env_->compression().is_used(); }

 private:
  absl::Status ScanAs(RecordCursor::Values values, Bucket bucket, std::string_view from, std::string_view to,
                      Visit visit) {
    RecordCursor cursor(env_->TableOf(txn_, bucket), values);
    KVORUM_RETURN_IF_ERROR(cursor.Seek(from));
    while (cursor.valid() && (to.empty() || cursor.key() < to)) {
      if (!visit(cursor.key(), cursor.value())) break;
      KVORUM_RETURN_IF_ERROR(cursor.Next());
    }
    return absl::OkStatus();
  }

  const std::string path_;
  const std::shared_ptr<LmdbEnv> env_;
  MDB_txn* const txn_;
};

}  // namespace

absl::StatusOr<bool> IsDatabaseFile(const std::string& path) {
  std::string bytes;
  KVORUM_RETURN_IF_ERROR(PosixEnv().ReadRange(path, sizeof(lmdb::PageHead), sizeof(lmdb::kMagic), &bytes));
  return lmdb::Load<uint32_t>(bytes) == lmdb::kMagic;
}

absl::StatusOr<std::unique_ptr<ReadView>> OpenDatabaseFile(const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(auto env, LmdbEnv::OpenFile(path));
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, env->BeginRead());
  return std::make_unique<FileView>(path, std::move(env), txn);
}

absl::StatusOr<uint64_t> VerifyDatabaseFile(const std::string& path) {
  constexpr size_t kPieceBytes = 1 << 20;
  // Read without the memory map first, because a bad sector in a map raises a signal.
  KVORUM_ASSIGN_OR_RETURN(const uint64_t size, PosixEnv().FileSize(path));
  std::string piece;
  for (uint64_t at = 0; at < size; at += kPieceBytes) {
    piece.clear();
    KVORUM_RETURN_IF_ERROR(PosixEnv().ReadRange(path, at, kPieceBytes, &piece));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::unique_ptr<ReadView> view, OpenDatabaseFile(path));
  for (size_t i = 0; i < kBucketCount; ++i) {
    KVORUM_RETURN_IF_ERROR(
        view->Scan(static_cast<Bucket>(i), "", "", [](std::string_view, std::string_view) { return true; }));
  }
  KVORUM_ASSIGN_OR_RETURN(const auto index, view->Get(Bucket::kMeta, kConsistentIndexKey));
  return index && index->size() == sizeof(uint64_t) ? DecodeBigEndian64(*index) : 0;
}

}  // namespace kvorum::backend
