#pragma once

#include <lmdb.h>

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/backend/backend.h"
#include "store/backend/compressed_record.h"
#include "store/backend/inside_lmdb.h"
#include "store/backend/record_totals.h"

namespace kvorum::backend {

// Records as they stand in LMDB's tables (docs/internals/formats.md, "Database directory"): behind each value
// its checksum, and keys longer than LMDB takes gathered in bags.

/// LMDB's two tables without a name: of free pages, and of tables.
inline constexpr MDB_dbi kFreePagesTable = 0;
inline constexpr MDB_dbi kMainTable = 1;

/// LMDB takes pointers to non-const but does not write through them.
inline MDB_val ValueOf(std::string_view v) {
  return {.mv_size = v.size(), .mv_data = const_cast<char*>(v.data())};
}

/// For the functions of LMDB that read pages.
template <typename... Parameters, typename... Arguments>
int CallLmdb(int (*function)(Parameters...), Arguments... arguments) {
  is_inside_lmdb = true;
  const int rc = function(arguments...);
  is_inside_lmdb = false;
  return rc;
}

/// A value in the table of tables; empty if there is none.
std::string_view MainRecord(MDB_txn* txn, std::string_view name);

/// The status of an error code of LMDB or the system: "ACTION PATH: cause".
absl::Status LmdbError(int code, std::string_view action, std::string_view path);

class FileCompression;

/// A table within a transaction. Borrowed; a handful of words, passed by value.
struct Table {
  MDB_txn* txn;
  MDB_dbi dbi;
  Bucket bucket;
  std::string_view path;  ///< for error texts
  size_t page_bytes;
  RecordTotals* totals;  ///< follows the writes, and is not for readers; null for the table of tables
  FileCompression* compression;
};

/// The table of tables in the same transaction.
inline Table MainTableOf(Table table) {
  table.dbi = kMainTable;
  table.bucket = Bucket::kMeta;  // whose records are neither summarized nor compressed
  table.totals = nullptr;
  return table;
}

/// DataLoss: "PATH: WHAT in bucket …, key …".
absl::Status DamagedRecord(const Table& table, std::string_view key, std::string_view what);

enum class Place : uint8_t { kAnywhere, kBehindAll };

/// `kBehindAll` promises that no key of the table is at or above `key`. For `offered`, see
/// Compressor::Compress.
absl::Status PutRecord(const Table& table, std::string_view key, std::string_view value, Place place,
                       const compression::CompressedValue* offered = nullptr);
/// Appends a compressed record of another file to Bucket::kKey.
absl::Status AppendCompressedRecord(const Table& table, std::string_view key, const CompressedRecord& record,
                                    const compression::SharedDictionary& dictionary);
/// Nothing happens where there is no such record.
absl::Status DeleteRecord(const Table& table, std::string_view key);
/// As it is stored, and valid as long as the transaction. DataLoss where the checksum does not fit.
absl::StatusOr<std::optional<std::string_view>> GetRecord(const Table& table, std::string_view key);
/// The same, but the checksum may be left to CheckRecord. REQUIRES: a read transaction
absl::StatusOr<std::optional<Located>> LocateRecord(const Table& table, std::string_view key);

/// DataLoss where the checksum behind `value` does not fit. REQUIRES: it was located, unchecked
absl::Status CheckRecord(const Table& table, std::string_view key, std::string_view value);
/// The checksum that CheckRecord compares with. Has the same requirement.
uint32_t StoredChecksum(std::string_view value);

/// The record that `stored` stands for: itself, or its decompressed copy in `buffer`. REQUIRES: it was
/// checked
absl::StatusOr<std::string_view> DecompressRecord(const Table& table, std::string_view key,
                                                  std::string_view stored, std::string& buffer);

/// Walks over the records of a table in key order.
class RecordCursor {
 public:
  /// What `value()` is of a record that is compressed, or has a summary.
  enum class Values : uint8_t { kWhole, kStored, kSummaries };

  explicit RecordCursor(const Table& table, Values values = Values::kWhole)
      : table_(table), values_(values) {}
  ~RecordCursor();
  RecordCursor(const RecordCursor&) = delete;
  RecordCursor& operator=(const RecordCursor&) = delete;

  /// As LocateRecord, and cheaper for a key that is near the one before. REQUIRES: no Seek on this cursor
  absl::StatusOr<std::optional<Located>> Locate(std::string_view key);

  /// To the first record whose key is not below `from`. Errors: DataLoss.
  absl::Status Seek(std::string_view from);
  /// REQUIRES: valid()
  absl::Status Next();
  bool valid() const { return valid_; }
  /// Valid as long as the transaction.
  std::string_view key() const { return key_; }
  /// Valid until the cursor moves.
  std::string_view value() const { return value_; }
  /// The size of the whole record as it is stored, where `value()` may be its summary.
  size_t record_bytes() const { return record_bytes_; }

 private:
  absl::Status Open();
  absl::Status Step(MDB_cursor_op operation, std::string_view from);
  absl::Status TakeFromBag();

  const Table table_;
  const Values values_;
  MDB_cursor* cursor_ = nullptr;
  bool try_next_ = false;  ///< Locate looks at the next record first
  unsigned misses_ = 0;    ///< where it was another one
  bool valid_ = false;
  std::string_view key_;
  std::string_view value_;
  size_t record_bytes_ = 0;
  std::string decompressed_;
  std::string_view bag_;  ///< what was not visited yet of the bag under the cursor
};

}  // namespace kvorum::backend
