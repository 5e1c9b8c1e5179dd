#pragma once

#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "store/mvcc/types.h"

namespace kvorum::mvcc {

// The records of Bucket::kKey (docs/internals/etcd/backend-schema.md, "Key records") and the events made of
// them.
//
//   key    8 bytes main, big-endian | '_' | 8 bytes sub, big-endian | 't' where it is a deletion
//   value  an encoded mvccpb.KeyValue, zero fields left out; of a deletion only field 1

inline constexpr size_t kRevisionKeySize = 17;
inline constexpr size_t kTombstoneKeySize = 18;
inline constexpr std::string_view kScheduledCompactKey = "scheduledCompactRev";
inline constexpr std::string_view kFinishedCompactKey = "finishedCompactRev";

/// A revision in its stored form, on the stack.
class RevisionKey {
 public:
  explicit RevisionKey(Revision revision, bool tombstone = false)
      : size_(tombstone ? kTombstoneKeySize : kRevisionKeySize) {
    boost::endian::store_big_s64(reinterpret_cast<unsigned char*>(bytes_), revision.main);
    bytes_[8] = '_';
    boost::endian::store_big_s64(reinterpret_cast<unsigned char*>(&bytes_[9]), revision.sub);
    bytes_[17] = 't';
  }
  std::string_view view() const { return {bytes_, size_}; }

 private:
  char bytes_[kTombstoneKeySize];
  uint8_t size_;
};

struct ParsedRevision {
  Revision revision;
  bool tombstone = false;
};
/// Nothing where `key` is no stored revision.
std::optional<ParsedRevision> ParseRevisionKey(std::string_view key);

/// The fields of a record, as views into it.
struct Record {
  std::string_view key;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t version = 0;
  std::string_view value;
  LeaseId lease;
};
/// Nothing where `encoded` is no mvccpb.KeyValue.
std::optional<Record> ParseRecord(std::string_view encoded);

/// The size of EncodeRecord's result.
size_t RecordSize(const Record& record);
Bytes EncodeRecord(const Record& record);
/// REQUIRES: `out` has RecordSize bytes
void WriteRecord(const Record& record, std::span<char> out);
/// The value of a deletion's record: the key alone.
Bytes EncodeTombstone(std::string_view key);

struct EventLayout {
  bool is_deletion = false;
  size_t record_bytes = 0;
  std::optional<size_t> previous_bytes{};  ///< absent: without prev_kv
};
/// One element of WatchResponse.events, tag and length included. `fill` writes the two records.
Bytes EncodeEvent(const EventLayout& layout,
                  absl::FunctionRef<void(std::span<char> record, std::span<char> previous)> fill);

}  // namespace kvorum::mvcc
