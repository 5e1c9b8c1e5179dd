#include "store/backend/file_compression.h"

#include <utility>

#include "absl/functional/function_ref.h"
#include "base/status.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/page_parity.h"

namespace kvorum::backend {
namespace {

std::string DictionaryKey(size_t number) { return fmt::format("{}{:02}", kDictionaryPrefix, number); }
std::string ParityKey(size_t number) { return fmt::format("{}{:02}", kParityPrefix, number); }

/// Returns whether the file's format allows compression. `take` returns whether a dictionary is valid.
absl::StatusOr<bool> ReadDictionaries(const Table& keys, absl::FunctionRef<bool(std::string_view)> take) {
  const std::string_view format = MainRecord(keys.txn, kFormatKey);
  const bool is_used = format == kCompressedFormatValue || format == kCompressedWalFormatValue;
  const std::string_view counted = MainRecord(keys.txn, kDictionaryCountKey);
  const size_t count = counted.empty() ? 0 : static_cast<uint8_t>(counted.front());
  if (counted.size() != (is_used ? 1 : 0) || count > Dictionaries::kMaxCount)
    return absl::DataLossError(fmt::format("{}: the format record is corrupt", keys.path));
  // The count has no checksum, so also check that no further dictionary exists.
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

absl::Status PutCheckedMainRecord(const Table& keys, std::string_view name, std::string_view content) {
  return PutRecord(MainTableOf(keys), name, content, Place::kAnywhere);
}

}  // namespace

absl::Status FileCompression::Load(const Table& keys) {
  const auto add = [this](std::string_view content) { return dictionaries_.Add(content); };
  KVORUM_ASSIGN_OR_RETURN(is_used_, ReadDictionaries(keys, add));
  written_dictionaries_ = dictionaries_.size();
  marks_wal_ = MainRecord(keys.txn, kFormatKey) == kCompressedWalFormatValue;
  while (!MainRecord(keys.txn, ParityKey(written_parities_ + 1)).empty()) ++written_parities_;
  KVORUM_ASSIGN_OR_RETURN(const auto epoch, GetRecord(MainTableOf(keys), kMinEpochKey));
  dictionaries_.SetMinEpoch(DecodeBigEndian64(epoch.value_or("")));
  return absl::OkStatus();
}

void FileCompression::Follow(DictionaryPlan plan) {
  plan_ = std::move(plan);
  dictionaries_.SetMinEpoch(plan_.min_epoch);
  if (plan_.sections.empty()) return;
  // The last section's dictionary becomes the newest, which later writes use.
  const compression::SharedDictionary& last = plan_.sections.back().dictionary;
  for (const DictionaryPlan::Section& section : plan_.sections) {
    if (section.dictionary != last) dictionaries_.NumberFor(section.dictionary);
  }
  dictionaries_.NumberFor(last);
}

absl::Status FileCompression::BeforeCommit(const Table& keys) {
  if (const uint64_t epoch = std::exchange(plan_.min_epoch, 0); epoch != 0)
    KVORUM_RETURN_IF_ERROR(PutCheckedMainRecord(keys, kMinEpochKey, BigEndian64(epoch).view()));
  while (written_parities_ < written_dictionaries_) {
    const size_t number = ++written_parities_;
    KVORUM_RETURN_IF_ERROR(PutCheckedMainRecord(
        keys, ParityKey(number), PageParity(DictionaryKey(number), dictionaries_.at(number)->content())));
  }
  return absl::OkStatus();
}

absl::Status FileCompression::WriteFormat(const Table& keys) {
  is_used_.store(true, std::memory_order_release);
  const size_t count = dictionaries_.size();
  KVORUM_RETURN_IF_ERROR(
      PutMainRecord(keys, kFormatKey, marks_wal() ? kCompressedWalFormatValue : kCompressedFormatValue));
  KVORUM_RETURN_IF_ERROR(PutMainRecord(keys, kDictionaryCountKey, std::string(1, static_cast<char>(count))));
  while (written_dictionaries_ < count) {
    const size_t number = ++written_dictionaries_;
    KVORUM_RETURN_IF_ERROR(
        PutCheckedMainRecord(keys, DictionaryKey(number), dictionaries_.at(number)->content()));
  }
  return absl::OkStatus();
}

absl::Status FileCompression::MarkWal(const Table& keys, bool is_marked) {
  marks_wal_.store(is_marked, std::memory_order_release);
  return WriteFormat(keys);
}

absl::StatusOr<std::string_view> FileCompression::Prepare(const Table& keys, std::string_view stored) {
  if (written_dictionaries_ != dictionaries_.size() || (!is_used() && CompressedRecord::Is(stored)))
    KVORUM_RETURN_IF_ERROR(WriteFormat(keys));
  return stored;
}

absl::StatusOr<std::string_view> FileCompression::Compress(const Table& keys, std::string_view key,
                                                           std::string_view record,
                                                           const compression::CompressedValue* offered) {
  if (!is_on_) return record;
  dictionaries_.OnRevision(LeadingRevision(key));
  auto& sections = plan_.sections;
  while (!sections.empty() && sections.front().last_key < key) sections.pop_front();
  sections.empty() ? compressor_.Unpin() : compressor_.Pin(sections.front().dictionary);
  return Prepare(keys, compressor_.Compress(record, offered));
}

absl::StatusOr<std::string_view> FileCompression::Adopt(const Table& keys, std::string_view key,
                                                        const CompressedRecord& record,
                                                        const compression::SharedDictionary& dictionary) {
  dictionaries_.OnRevision(LeadingRevision(key));
  if (const auto stored = compressor_.Adopt(record, dictionary)) return Prepare(keys, *stored);
  KVORUM_ASSIGN_OR_RETURN(const std::string_view plain, record.Decompress(dictionary.get(), plain_));
  return Prepare(keys, compressor_.Compress(plain));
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
