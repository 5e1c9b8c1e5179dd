#include "store/backend/records.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "base/crc32c.h"
#include "base/prefetch.h"
#include "base/status.h"
#include "base/status_tag.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/compressed_record.h"
#include "store/backend/file_compression.h"
#include "store/backend/lmdb_format.h"
#include "store/backend/summaries.h"
#include "store/backend/tree_pages.h"

namespace kvorum::backend {
namespace {

std::string_view ViewOf(const MDB_val& v) { return {static_cast<const char*>(v.mv_data), v.mv_size}; }

uint32_t LoadLittleEndian32(const char* in) {
  return static_cast<uint32_t>(static_cast<uint8_t>(in[0])) |
         static_cast<uint32_t>(static_cast<uint8_t>(in[1])) << 8 |
         static_cast<uint32_t>(static_cast<uint8_t>(in[2])) << 16 |
         static_cast<uint32_t>(static_cast<uint8_t>(in[3])) << 24;
}
void StoreLittleEndian32(uint32_t v, char* out) {
  for (int i = 0; i < 4; ++i, v >>= 8) out[i] = static_cast<char>(v);
}

uint32_t Checksum(std::string_view key, std::string_view value) { return Crc32c(Crc32c(0, key), value); }

absl::StatusOr<std::string_view> Unchecked(const Table& table, std::string_view key,
                                           std::string_view stored) {
  if (stored.size() < kChecksumBytes) return DamagedRecord(table, key, "record too short");
  return stored.substr(0, stored.size() - kChecksumBytes);
}

/// LMDB frees as many pages as the first of them says. They may be more than the value needs, if it has
/// replaced a longer one.
absl::Status CheckOwnPages(const Table& table, std::string_view key, const MDB_val& stored) {
  constexpr uint64_t kMostSparePages = 4096;
  if (!lmdb::HasOwnPages(key.size(), stored.mv_size, table.page_bytes)) return absl::OkStatus();
  uint32_t pages = 0;
  std::memcpy(&pages, static_cast<const char*>(stored.mv_data) - sizeof(pages), sizeof(pages));
  const uint64_t needed = lmdb::OverflowPages(stored.mv_size, table.page_bytes);
  if (pages >= needed && pages <= needed + kMostSparePages) return absl::OkStatus();
  return DamagedRecord(table, key, "wrong number of pages");
}

void Uncount(const Table& table, std::string_view key, size_t stored_bytes) {
  if (table.totals != nullptr) table.totals->Remove(table.bucket, key.size(), stored_bytes, table.page_bytes);
}

/// What is in the place of `key` is about to be overwritten.
absl::Status UncountOld(const Table& table, std::string_view key) {
  if (table.totals == nullptr) return absl::OkStatus();
  MDB_val k = ValueOf(key);
  MDB_val v;
  const int rc = CallLmdb(mdb_get, table.txn, table.dbi, &k, &v);
  if (rc == 0) Uncount(table, key, v.mv_size);
  return rc == 0 || rc == MDB_NOTFOUND ? absl::OkStatus() : LmdbError(rc, "read", table.path);
}

absl::Status PutStored(const Table& table, std::string_view key, std::string_view value, unsigned flags) {
  if ((flags & MDB_APPEND) == 0) KVORUM_RETURN_IF_ERROR(UncountOld(table, key));
  if (table.totals != nullptr)
    table.totals->Add(table.bucket, key.size(), value.size() + kChecksumBytes, table.page_bytes);
  MDB_val k = ValueOf(key);
  MDB_val v = {.mv_size = value.size() + kChecksumBytes, .mv_data = nullptr};
  const int rc = CallLmdb(mdb_put, table.txn, table.dbi, &k, &v, flags | MDB_RESERVE);
  if (rc != 0) return LmdbError(rc, "write to", table.path);
  char* out = static_cast<char*>(v.mv_data);
  if (!value.empty()) std::memcpy(out, value.data(), value.size());
  StoreLittleEndian32(Checksum(key, value), out + value.size());
  return absl::OkStatus();
}

absl::Status DeleteStored(const Table& table, std::string_view key) {
  MDB_cursor* cursor = nullptr;
  int rc = CallLmdb(mdb_cursor_open, table.txn, table.dbi, &cursor);
  if (rc != 0) return LmdbError(rc, "delete from", table.path);
  MDB_val k = ValueOf(key);
  MDB_val v;
  const absl::Cleanup close = [cursor] { mdb_cursor_close(cursor); };
  if ((rc = CallLmdb(mdb_cursor_get, cursor, &k, &v, MDB_SET)) == 0) {
    KVORUM_RETURN_IF_ERROR(CheckOwnPages(table, key, v));
    rc = CallLmdb(mdb_cursor_del, cursor, 0u);
  }
  if (rc == MDB_NOTFOUND) return absl::OkStatus();
  if (rc != 0) return LmdbError(rc, "delete from", table.path);
  Uncount(table, key, v.mv_size);
  const bool may_have_summary = table.bucket == Bucket::kKey && v.mv_size >= kSummarizedBytes;
  return may_have_summary ? DeleteSummary(table, key) : absl::OkStatus();
}

absl::StatusOr<std::optional<std::string_view>> GetUnchecked(const Table& table, std::string_view key) {
  MDB_val k = ValueOf(key);
  MDB_val v;
  const int rc = CallLmdb(mdb_get, table.txn, table.dbi, &k, &v);
  if (rc == MDB_NOTFOUND) return std::nullopt;
  if (rc != 0) return LmdbError(rc, "read", table.path);
  KVORUM_ASSIGN_OR_RETURN(const std::string_view value, Unchecked(table, key, ViewOf(v)));
  return value;
}

absl::StatusOr<std::optional<std::string_view>> GetStored(const Table& table, std::string_view key) {
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> value, GetUnchecked(table, key));
  if (value) KVORUM_RETURN_IF_ERROR(CheckRecord(table, key, *value));
  return value;
}

std::string BagKey(std::string_view key) {
  std::string bag_key(key.substr(0, kMaxPlainKeyBytes));
  bag_key += '\0';
  return bag_key;
}

constexpr unsigned kTryAfterMisses = 4;
constexpr size_t kPagesAhead = 2;

/// Records that were written in a row lie on pages in a row, but from the end of each page backwards, which
/// the processor does not foresee. Asks for the same place on a later page, and for that page's head.
[[gnu::always_inline]] inline void PrefetchLaterPage(const void* place, size_t bytes, size_t page_bytes) {
  const char* const ahead = static_cast<const char*>(place) + kPagesAhead * page_bytes;
  Prefetch(ahead - (reinterpret_cast<uintptr_t>(ahead) & (page_bytes - 1)), 1);
  Prefetch(ahead, bytes);
}

/// Takes one piece, its size in four bytes before it, from the front of `*bag`.
bool TakePiece(std::string_view* bag, std::string_view* piece) {
  if (bag->size() < 4) return false;
  const uint32_t size = LoadLittleEndian32(bag->data());
  if (size > bag->size() - 4) return false;
  *piece = bag->substr(4, size);
  bag->remove_prefix(4 + size);
  return true;
}

void AppendPiece(std::string& bag, std::string_view piece) {
  char size[4];
  StoreLittleEndian32(static_cast<uint32_t>(piece.size()), size);
  bag.append(size, 4);
  bag += piece;
}

/// Puts, or with no value deletes, one record of the bag that `key` belongs to.
absl::Status ChangeBag(const Table& table, std::string_view key, std::optional<std::string_view> value) {
  const std::string bag_key = BagKey(key);
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> old, GetStored(table, bag_key));
  std::string_view rest = old.value_or("");
  std::map<std::string_view, std::string_view> records;
  while (!rest.empty()) {
    std::string_view k;
    std::string_view v;
    if (!TakePiece(&rest, &k) || !TakePiece(&rest, &v)) return DamagedRecord(table, bag_key, "malformed bag");
    records.emplace(k, v);
  }
  if (value) {
    records.insert_or_assign(key, *value);
  } else {
    records.erase(key);
  }
  if (records.empty()) return DeleteStored(table, bag_key);
  std::string bag;
  for (const auto& [k, v] : records) {
    AppendPiece(bag, k);
    AppendPiece(bag, v);
  }
  return PutStored(table, bag_key, bag, 0);
}

}  // namespace

absl::Status DamagedRecord(const Table& table, std::string_view key, std::string_view what) {
  return absl::DataLossError(fmt::format("{}: {} in bucket {}, key \"{}\"", table.path, what,
                                         BucketName(table.bucket),
                                         absl::CHexEscape({key.data(), key.size()})));
}

std::string_view MainRecord(MDB_txn* txn, std::string_view name) {
  MDB_val key = ValueOf(name);
  MDB_val value;
  return CallLmdb(mdb_get, txn, kMainTable, &key, &value) == 0 ? ViewOf(value) : std::string_view();
}

absl::Status LmdbError(int code, std::string_view action, std::string_view path) {
  const std::string text = fmt::format("{} {}: {}", action, path, mdb_strerror(code));
  switch (code) {
    case MDB_MAP_FULL:
      return absl::ResourceExhaustedError(fmt::format("{} (the database may not grow any further)", text));
    case ENOSPC:
    case EDQUOT:
      return absl::ResourceExhaustedError(text);
    case EACCES:
    case EPERM:
    case EROFS:
      return absl::PermissionDeniedError(text);
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_CURSOR_FULL:
    // We never give LMDB a reason for these.
    case MDB_KEYEXIST:
    case MDB_PAGE_FULL:
    case MDB_BAD_TXN:
    case MDB_BAD_DBI:
    case MDB_MAP_RESIZED:
    case MDB_INCOMPATIBLE:
      return absl::DataLossError(text);
    case MDB_INVALID:
    case MDB_VERSION_MISMATCH:
      return absl::FailedPreconditionError(text);
    default:
      return absl::InternalError(text);
  }
}

absl::Status PutRecord(const Table& table, std::string_view key, std::string_view value, Place place,
                       const compression::CompressedValue* offered) {
  if (key.size() > kMaxPlainKeyBytes) return ChangeBag(table, key, value);
  if (table.bucket == Bucket::kKey) {
    if (place == Place::kAnywhere) KVORUM_RETURN_IF_ERROR(DeleteSummary(table, key));
    if (value.size() >= Compressor::kLeastBytes) {
      KVORUM_ASSIGN_OR_RETURN(value, table.compression->Compress(table, key, value, offered));
    }
    KVORUM_RETURN_IF_ERROR(PutSummary(table, key, value));
  }
  return PutStored(table, key, value, place == Place::kBehindAll ? MDB_APPEND : 0);
}

absl::Status AppendCompressedRecord(const Table& table, std::string_view key, const CompressedRecord& record,
                                    const compression::SharedDictionary& dictionary) {
  if (key.size() > kMaxPlainKeyBytes) return DamagedRecord(table, key, "a compressed record with a long key");
  KVORUM_ASSIGN_OR_RETURN(const std::string_view stored,
                          table.compression->Adopt(table, key, record, dictionary));
  KVORUM_RETURN_IF_ERROR(PutSummary(table, key, stored));
  return PutStored(table, key, stored, MDB_APPEND);
}

absl::Status DeleteRecord(const Table& table, std::string_view key) {
  if (key.size() > kMaxPlainKeyBytes) return ChangeBag(table, key, std::nullopt);
  return DeleteStored(table, key);
}

absl::StatusOr<std::optional<std::string_view>> GetRecord(const Table& table, std::string_view key) {
  if (key.size() <= kMaxPlainKeyBytes) return GetStored(table, key);
  const std::string bag_key = BagKey(key);
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> bag, GetStored(table, bag_key));
  std::string_view rest = bag.value_or("");
  while (!rest.empty()) {
    std::string_view k;
    std::string_view v;
    if (!TakePiece(&rest, &k) || !TakePiece(&rest, &v)) return DamagedRecord(table, bag_key, "malformed bag");
    if (k == key) return v;
  }
  return std::nullopt;
}

absl::StatusOr<std::optional<Located>> LocateRecord(const Table& table, std::string_view key) {
  const bool in_bag = key.size() > kMaxPlainKeyBytes;
  AskForLeaf(table, key);
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> value,
                          in_bag ? GetRecord(table, key) : GetUnchecked(table, key));
  if (!value) return std::nullopt;
  return Located{.value = *value, .checked = in_bag};
}

uint32_t StoredChecksum(std::string_view value) { return LoadLittleEndian32(value.data() + value.size()); }

absl::Status CheckRecord(const Table& table, std::string_view key, std::string_view value) {
  if (StoredChecksum(value) == Checksum(key, value)) return absl::OkStatus();
  return Tagged(StatusTag::kBadChecksum, DamagedRecord(table, key, "checksum mismatch"));
}

absl::StatusOr<std::string_view> DecompressRecord(const Table& table, std::string_view key,
                                                  std::string_view stored, std::string& buffer) {
  if (table.bucket != Bucket::kKey || !CompressedRecord::Is(stored)) return stored;
  return table.compression->Decompress(table, key, stored, buffer);
}

RecordCursor::~RecordCursor() {
  if (cursor_ != nullptr) mdb_cursor_close(cursor_);
}

absl::Status RecordCursor::Open() {
  if (cursor_ != nullptr) return absl::OkStatus();
  const int rc = CallLmdb(mdb_cursor_open, table_.txn, table_.dbi, &cursor_);
  return rc == 0 ? absl::OkStatus() : LmdbError(rc, "read", table_.path);
}

absl::StatusOr<std::optional<Located>> RecordCursor::Locate(std::string_view key) {
  if (key.size() > kMaxPlainKeyBytes) return LocateRecord(table_, key);
  KVORUM_RETURN_IF_ERROR(Open());
  MDB_val k;
  MDB_val v;
  if (try_next_ && CallLmdb(mdb_cursor_get, cursor_, &k, &v, MDB_NEXT) == 0 && ViewOf(k) == key) {
    PrefetchLaterPage(k.mv_data, k.mv_size, table_.page_bytes);
    KVORUM_ASSIGN_OR_RETURN(const std::string_view value, Unchecked(table_, key, ViewOf(v)));
    return Located{.value = value, .checked = false};
  }
  // What is asked for in order is often the next record, but where it was not, the try only costs time; now
  // and then another one shows whether that has changed.
  try_next_ = ++misses_ % kTryAfterMisses == 0;
  AskForLeaf(table_, key);
  k = ValueOf(key);
  // Looks at the page it stands on before it walks down from the root.
  const int rc = CallLmdb(mdb_cursor_get, cursor_, &k, &v, MDB_SET);
  if (rc == MDB_NOTFOUND) return std::nullopt;
  if (rc != 0) return LmdbError(rc, "read", table_.path);
  KVORUM_ASSIGN_OR_RETURN(const std::string_view value, Unchecked(table_, key, ViewOf(v)));
  return Located{.value = value, .checked = false};
}

absl::Status RecordCursor::Seek(std::string_view from) {
  KVORUM_RETURN_IF_ERROR(Open());
  if (from.empty()) return Step(MDB_FIRST, "");
  if (from.size() <= kMaxPlainKeyBytes) return Step(MDB_SET_RANGE, from);
  KVORUM_RETURN_IF_ERROR(Step(MDB_SET_RANGE, BagKey(from)));
  while (valid_ && key_ < from) KVORUM_RETURN_IF_ERROR(Next());
  return absl::OkStatus();
}

absl::Status RecordCursor::Next() {
  if (!bag_.empty()) return TakeFromBag();
  return Step(MDB_NEXT, "");
}

absl::Status RecordCursor::Step(MDB_cursor_op operation, std::string_view from) {
  valid_ = false;
  bag_ = {};
  MDB_val k = ValueOf(from);
  MDB_val v;
  const int rc = CallLmdb(mdb_cursor_get, cursor_, &k, &v, operation);
  if (rc == MDB_NOTFOUND) return absl::OkStatus();
  if (rc != 0) return LmdbError(rc, "read", table_.path);
  if (v.mv_size < table_.page_bytes) {
    if (!lmdb::HasOwnPages(k.mv_size, v.mv_size, table_.page_bytes)) {
      PrefetchLaterPage(k.mv_data, k.mv_size + v.mv_size, table_.page_bytes);
    } else if (values_ != Values::kSummaries) {
      PrefetchLaterPage(v.mv_data, v.mv_size, table_.page_bytes);
    }
  }
  key_ = ViewOf(k);
  KVORUM_ASSIGN_OR_RETURN(value_, Unchecked(table_, key_, ViewOf(v)));
  record_bytes_ = value_.size();
  if (values_ == Values::kSummaries) {
    if (const std::optional<std::string_view> summary = FindSummary(table_, key_, value_.size())) {
      value_ = *summary;
      valid_ = true;
      return absl::OkStatus();
    }
  }
  KVORUM_RETURN_IF_ERROR(CheckOwnPages(table_, key_, v));
  KVORUM_RETURN_IF_ERROR(CheckRecord(table_, key_, value_));
  if (key_.size() > kMaxPlainKeyBytes) {
    bag_ = value_;
    return TakeFromBag();
  }
  if (values_ == Values::kWhole) {
    KVORUM_ASSIGN_OR_RETURN(value_, DecompressRecord(table_, key_, value_, decompressed_));
  } else if (values_ == Values::kSummaries && table_.compression->is_used()) {
    if (const auto compressed = CompressedRecord::Parse(value_)) value_ = compressed->summary;
  }
  valid_ = true;
  return absl::OkStatus();
}

absl::Status RecordCursor::TakeFromBag() {
  valid_ = TakePiece(&bag_, &key_) && TakePiece(&bag_, &value_);
  record_bytes_ = value_.size();
  return valid_ ? absl::OkStatus() : DamagedRecord(table_, key_, "malformed bag");
}

}  // namespace kvorum::backend
