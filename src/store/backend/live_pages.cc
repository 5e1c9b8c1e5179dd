#include "store/backend/live_pages.h"

#include <string>

#include "base/crc32c.h"
#include "base/status.h"
#include "store/backend/backend_format.h"
#include "store/backend/records.h"

namespace kvorum::backend {

LivePages::LivePages(MDB_txn* txn, std::string_view file, size_t page_bytes, std::string_view path)
    : txn_(txn),
      file_(file),
      page_bytes_(page_bytes),
      trees_(
          [file, page_bytes](uint64_t number, std::string&) {
            // The check refuses an empty page.
            return number < file.size() / page_bytes ? file.substr(number * page_bytes, page_bytes) : "";
          },
          path) {}

std::string_view LivePages::MetaBytes() const {
  const size_t at = mdb_txn_id(txn_) % 2 * page_bytes_;
  return at < file_.size() ? file_.substr(at, sizeof(lmdb::MetaPage)) : "";
}

LivePages::Fingerprint LivePages::Roots() const {
  uint32_t checksum = Crc32c(Crc32c(0, MetaBytes()), MainRecord(txn_, kFormatKey));
  for (size_t i = 0; i < kBucketCount; ++i) {
    checksum = Crc32c(checksum, MainRecord(txn_, BucketName(static_cast<Bucket>(i))));
  }
  return {.transaction = static_cast<uint32_t>(mdb_txn_id(txn_)), .checksum = checksum};
}

absl::Status LivePages::CheckRange(Bucket bucket, std::string_view first, std::string_view last) {
  std::optional<lmdb::Tree>& tree = tables_[static_cast<size_t>(bucket)];
  // The check refuses a record of zeros.
  if (!tree) tree = lmdb::Load<lmdb::Tree>(MainRecord(txn_, BucketName(bucket))).value_or(lmdb::Tree{});
  return trees_.CheckAround(*tree, first.substr(0, kMaxPlainKeyBytes), last.substr(0, kMaxPlainKeyBytes));
}

absl::Status LivePages::CheckCommon() {
  KVORUM_RETURN_IF_ERROR(trees_.CheckAround(Meta().main, "", std::string_view(&kSummaryPrefix, 1)));
  return trees_.CheckAround(Meta().free_pages, "", "");
}

absl::Status LivePages::CheckChange(Bucket bucket, std::string_view key) {
  KVORUM_RETURN_IF_ERROR(CheckRange(bucket, key, key));
  const lmdb::Tree main = Meta().main;
  if (bucket != Bucket::kKey || main.depth <= 1) return absl::OkStatus();
  const std::string summary = std::string(1, kSummaryPrefix).append(key);
  return trees_.CheckAround(main, summary, summary);
}

}  // namespace kvorum::backend
