#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/bytes.h"
#include "base/compression/compressed_value.h"

namespace kvorum::compression {

// The data of a Raft log entry with its values compressed, as WAL segments and peer streams carry it
// (docs/internals/formats.md, "Compressed entries"). The first entry that uses a dictionary contains that
// dictionary, so a reader that starts at the beginning of a segment or stream needs nothing else.

/// Encoder and decoder both remember this many dictionaries.
inline constexpr size_t kSlots = 4;

bool IsCompressedEntry(std::string_view data);

/// Writes the entries of one segment or stream. Not thread-safe.
class EntryEncoder {
 public:
  Bytes Encode(std::string_view plain, const CompressedValues& values);

 private:
  std::array<SharedDictionary, kSlots> slots_;
  size_t next_slot_ = 0;
};

/// A compressed entry whose dictionary has been found. Borrows the encoded bytes.
struct EncodedEntry {
  SharedDictionary dictionary;
  size_t plain_bytes = 0;
  std::string_view body;

  /// For an entry that a decoder has seen before, and that needs `dictionary`. Errors: DataLoss.
  static absl::StatusOr<EncodedEntry> Reopen(std::string_view data, SharedDictionary dictionary);

  /// Outputs the verified plain bytes, and the frames for reuse. Errors: DataLoss.
  absl::Status Decompress(Bytes* plain, SharedValues* values) const;
};

/// Reads the output of one EntryEncoder, in the same order. Not thread-safe.
class EntryDecoder {
 public:
  /// Decompresses nothing. Errors: DataLoss.
  absl::StatusOr<EncodedEntry> Open(std::string_view data);

 private:
  std::array<SharedDictionary, kSlots> slots_;
};

}  // namespace kvorum::compression
