#include "store/backend/backend.h"

#include "base/check.h"
#include "base/status.h"

namespace kvorum::backend {

std::string_view BucketName(Bucket bucket) {
  switch (bucket) {
    case Bucket::kAlarm:
      return "alarm";
    case Bucket::kAuth:
      return "auth";
    case Bucket::kAuthRoles:
      return "authRoles";
    case Bucket::kAuthUsers:
      return "authUsers";
    case Bucket::kCluster:
      return "cluster";
    case Bucket::kKey:
      return "key";
    case Bucket::kLease:
      return "lease";
    case Bucket::kMembers:
      return "members";
    case Bucket::kMembersRemoved:
      return "members_removed";
    case Bucket::kMeta:
      return "meta";
  }
  CheckFailed(__FILE__, __LINE__, "bucket", fmt::format("no bucket {}", static_cast<int>(bucket)));
}

absl::StatusOr<std::optional<Located>> ReadView::Locate(Bucket bucket, std::string_view key) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> value, Get(bucket, key));
  if (!value) return std::nullopt;
  return Located{.value = *value};
}

absl::Status ReadView::LocateScattered(std::span<const std::string_view> keys,
                                       std::span<std::optional<Located>> records) {
  for (size_t i = 0; i < keys.size(); ++i) {
    KVORUM_ASSIGN_OR_RETURN(records[i], Locate(Bucket::kKey, keys[i]));
  }
  return absl::OkStatus();
}

absl::Status ReadView::Check(Bucket, std::string_view, std::string_view) { return absl::OkStatus(); }

absl::StatusOr<std::string_view> ReadView::Decompress(Bucket, std::string_view, std::string_view value,
                                                      std::string&) {
  return value;
}

absl::StatusOr<std::string_view> ReadView::Open(Bucket bucket, std::string_view key, std::string_view value) {
  KVORUM_RETURN_IF_ERROR(Check(bucket, key, value));
  return KeepPlain(bucket, key, value);
}

absl::StatusOr<std::string_view> ReadView::KeepPlain(Bucket bucket, std::string_view key,
                                                     std::string_view value) {
  std::string buffer;
  KVORUM_RETURN_IF_ERROR(Decompress(bucket, key, value, buffer).status());
  return buffer.empty() ? value : Keep(std::move(buffer));
}

RecordCompression& Backend::compression() const {
  static RecordCompression none;
  return none;
}

CompressedWalMark& Backend::compressed_wal_mark() const {
  static CompressedWalMark none;
  return none;
}

void Backend::PutPack(const RecordPack& pack) {
  RecordPack::ForEach(pack.encoded(), [this](std::string_view key, std::string_view value) {
    Put(Bucket::kKey, key, Bytes::Copy(value));
    return true;
  });
}

}  // namespace kvorum::backend
