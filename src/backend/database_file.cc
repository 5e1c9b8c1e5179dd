#include "backend/database_file.h"

#include <utility>

#include "backend/lmdb_env.h"
#include "backend/records.h"
#include "base/env.h"
#include "base/status.h"

namespace kvorum::backend {
namespace {

class FileView final : public ReadView {
 public:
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

  absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to,
                    absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override {
    RecordCursor cursor(env_->TableOf(txn_, bucket));
    KVORUM_RETURN_IF_ERROR(cursor.Seek(from));
    while (cursor.valid() && (to.empty() || cursor.key() < to)) {
      if (!visit(cursor.key(), cursor.value())) break;
      KVORUM_RETURN_IF_ERROR(cursor.Next());
    }
    return absl::OkStatus();
  }

  std::string_view file() const override { return path_; }

 private:
  const std::string path_;
  const std::shared_ptr<LmdbEnv> env_;
  MDB_txn* const txn_;
};

}  // namespace

bool IsDatabaseFile(const std::string& path) {
  std::string bytes;
  return PosixEnv().ReadRange(path, sizeof(lmdb::PageHead), sizeof(lmdb::kMagic), &bytes).ok() &&
         lmdb::Load<uint32_t>(bytes) == lmdb::kMagic;
}

absl::StatusOr<std::unique_ptr<ReadView>> OpenDatabaseFile(const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(auto env, LmdbEnv::OpenFile(path));
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, env->BeginRead());
  return std::make_unique<FileView>(path, std::move(env), txn);
}

}  // namespace kvorum::backend
