#include "backend/file_compression.h"

#include "absl/functional/function_ref.h"
#include "backend/backend_format.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::backend {
namespace {

std::string DictionaryKey(size_t number) { return fmt::format("{}{:02}", kDictionaryPrefix, number); }

/// Whether the file is of the version with compression. `take` gets each dictionary, and says whether it is
/// one.
absl::StatusOr<bool> ReadDictionaries(const Table& keys, absl::FunctionRef<bool(std::string_view)> take) {
  const bool is_used = MainRecord(keys.txn, kFormatKey) == kCompressedFormatValue;
  const std::string_view counted = MainRecord(keys.txn, kDictionaryCountKey);
  const size_t count = counted.empty() ? 0 : static_cast<uint8_t>(counted.front());
  if (counted.size() != (is_used ? 1 : 0) || count > Dictionaries::kMost)
    return absl::DataLossError(fmt::format("{}: the format record is corrupt", keys.path));
  // The count has no checksum, so the one behind the last has to be missing.
  for (size_t number = 1; number <= count + 1; ++number) {
    const auto content = GetRecord(MainTableOf(keys), DictionaryKey(number));
    if (!content.ok() && !absl::IsDataLoss(content.status())) return content.status();
    if (!content.ok() || content->has_value() != (number <= count) || (*content && !take(**content)))
      return absl::DataLossError(fmt::format("{}: dictionary {} is corrupt", keys.path, number));
  }
  return is_used;
}

absl::Status PutMainRecord(const Table& keys, std::string_view name, std::string_view content) {
  MDB_val key = ValueOf(name);
  MDB_val value = ValueOf(content);
  const int rc = CallLmdb(mdb_put, keys.txn, kMainTable, &key, &value, 0);
  return rc == 0 ? absl::OkStatus() : LmdbError(rc, "write to", keys.path);
}

}  // namespace

absl::Status FileCompression::Load(const Table& keys) {
  const auto add = [this](std::string_view content) { return dictionaries_.Add(std::string(content)); };
  KVORUM_ASSIGN_OR_RETURN(is_used_, ReadDictionaries(keys, add));
  return absl::OkStatus();
}

absl::StatusOr<std::string_view> FileCompression::Compress(const Table& keys, std::string_view record) {
  if (!compressor_) return record;
  const size_t before = dictionaries_.size();
  const std::string_view stored = compressor_->Compress(record);
  const size_t count = dictionaries_.size();
  if (count == before && (is_used() || stored.data() == record.data())) return stored;

  is_used_.store(true, std::memory_order_release);
  KVORUM_RETURN_IF_ERROR(PutMainRecord(keys, kFormatKey, kCompressedFormatValue));
  KVORUM_RETURN_IF_ERROR(PutMainRecord(keys, kDictionaryCountKey, std::string(1, static_cast<char>(count))));
  if (count == before) return stored;
  HalfPages uncounted;
  Table main = MainTableOf(keys);
  main.half_pages = &uncounted;
  KVORUM_RETURN_IF_ERROR(PutRecord(main, DictionaryKey(count), dictionaries_.newest(), Place::kAnywhere));
  return stored;
}

absl::StatusOr<std::string_view> FileCompression::Decompress(const Table& keys, std::string_view key,
                                                             std::string_view stored,
                                                             std::string& buffer) const {
  if (!is_used()) return stored;
  absl::StatusOr<std::string_view> record = dictionaries_.Decompress(stored, buffer);
  if (record.ok()) return record;
  return DamagedRecord(keys, key, std::string(record.status().message()));
}

absl::Status FileCompression::CheckDictionaries(const Table& keys) const {
  if (!is_used()) return absl::OkStatus();
  return ReadDictionaries(keys, [](std::string_view) { return true; }).status();
}

}  // namespace kvorum::backend
