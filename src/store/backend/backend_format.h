#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace kvorum::backend {

// What the backend itself writes (docs/internals/formats.md, "Database directory").

/// Keys of Bucket::kMeta that hold the applied position, each 8 bytes big-endian
/// (docs/internals/etcd/backend-schema.md, "Meta records"). The backend writes them with each commit; nobody
/// else does.
inline constexpr std::string_view kConsistentIndexKey = "consistent_index";
inline constexpr std::string_view kTermKey = "term";

/// Behind each stored value: CRC-32C of key and value, little-endian.
inline constexpr size_t kChecksumBytes = 4;

/// The record in LMDB's unnamed table that marks a file as ours, and tells the version of these formats.
inline constexpr std::string_view kFormatKey = "format";
inline constexpr std::string_view kFormatValue = "kvorum-backend 1";
/// From the first compressed record on.
inline constexpr std::string_view kCompressedFormatValue = "kvorum-backend 2";
/// The same layout. The member's WAL may have compressed entries, which earlier releases must not read.
inline constexpr std::string_view kCompressedWalFormatValue = "kvorum-backend 3";
/// In the same table, from version 2 on: one byte that counts the dictionaries, and each under its number.
inline constexpr std::string_view kDictionaryCountKey = "dictionaries";
inline constexpr std::string_view kDictionaryPrefix = "dictionary/";
/// Under the same numbers: see page_parity.h. Releases up to 0.4 write no parity.
inline constexpr std::string_view kParityPrefix = "dictionary-parity/";
/// See NewestDictionary::min_epoch; 8 bytes, big-endian.
inline constexpr std::string_view kMinEpochKey = "dictionary-epoch";
/// Of Bucket::kMeta, written by mvcc/. Like a key of Bucket::kKey, the value begins with a revision.
inline constexpr std::string_view kCompactedKey = "finishedCompactRev";

/// In the unnamed table, with a checksum: the number of a transaction, and the RecordTotals as of that
/// transaction, each 8 bytes big-endian. If another transaction was the last one, the totals are out of date.
inline constexpr std::string_view kRecordTotalsKey = "record_totals";

/// Records of Bucket::kKey from this size on have a summary in the unnamed table, under this prefix and their
/// key: the record's size as a varint, then the record without its field kValueField.
inline constexpr size_t kSummarizedBytes = 2048;
inline constexpr char kSummaryPrefix = '~';
inline constexpr uint32_t kValueField = 5;  // of mvccpb.KeyValue

/// LMDB takes keys of at most 511 bytes. Longer keys of ours that agree in their first 510 bytes are kept in
/// one bag, stored under these 510 bytes and a zero byte: behind the key that is just these bytes, before
/// every other, so that the order of the bytes is kept. No other record has a key of 511 bytes. A bag is a
/// row of keys and values in key order, each with its size before it, 4 bytes little-endian.
inline constexpr size_t kMaxPlainKeyBytes = 510;

inline constexpr std::string_view kDataFile = "data.mdb";
inline constexpr std::string_view kLmdbLockFile = "lock.mdb";
/// Held with flock by the process that has the database open.
inline constexpr std::string_view kOwnerLockFile = "lock";
/// A database that is being made (at the first start, or by a defragmentation). Removed when the database is
/// opened.
inline constexpr std::string_view kNewDatabaseDirectory = "new.tmp";

/// Whether the backend gives this name to a file in its directory.
inline bool IsOwnFile(std::string_view name) {
  return name == kDataFile || name == kLmdbLockFile || name == kOwnerLockFile ||
         name == kNewDatabaseDirectory;
}

inline void EncodeBigEndian64(uint64_t v, char* out) {
  for (int i = 7; i >= 0; --i, v >>= 8) out[i] = static_cast<char>(v);
}
inline uint64_t DecodeBigEndian64(std::string_view in) {
  uint64_t v = 0;
  for (const char c : in) v = v << 8 | static_cast<uint8_t>(c);
  return v;
}
inline uint64_t LeadingRevision(std::string_view bytes) { return DecodeBigEndian64(bytes.substr(0, 8)); }
inline Bytes BigEndian64(uint64_t v) {
  return Bytes::Build(8, [v](char* out) { EncodeBigEndian64(v, out); });
}

}  // namespace kvorum::backend
