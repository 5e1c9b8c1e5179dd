#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/compression/dictionary.h"
#include "base/entry_attachment.h"

namespace kvorum::compression {

// A frame holds a whole protobuf field, with the tag that the value has in the database, so the database
// stores the frame unchanged. In a Raft log entry, only that tag differs.
inline constexpr char kTagInEntry = 0x12;   // of PutRequest.value
inline constexpr char kTagInRecord = 0x2a;  // of KeyValue.value

/// The values of a larger entry are compressed only when the database commits them, because they would occupy
/// an I/O thread and the Raft threads for too long.
inline constexpr size_t kMaxEntryBytes = 2 << 20;

/// The compressed form of one value in a Raft log entry.
struct CompressedValue {
  /// Where the field begins. Counted from the entry's end, because the leader may prepend a timestamp.
  size_t from_end = 0;
  size_t field_bytes = 0;
  Bytes frame;
  SharedDictionary dictionary;

  std::string_view FieldIn(std::string_view entry) const {
    return entry.substr(entry.size() - from_end, field_bytes);
  }
};

using CompressedValues = EntryAttachment;
/// Travels beside the entry's plain bytes. Null if no value is compressed.
using SharedValues = SharedAttachment;

}  // namespace kvorum::compression

/// The values of one entry, in order. There is at least one, and all have the same dictionary.
struct kvorum::EntryAttachment : std::vector<compression::CompressedValue> {};
