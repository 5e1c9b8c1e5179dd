#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/compression/dictionary.h"

namespace kvorum::backend {

/// A record of Bucket::kKey whose value is compressed (docs/internals/formats.md, "Database directory"). The
/// other fields stay plain, so that startup need not decompress anything.
struct CompressedRecord {
  /// Padding limits the compression ratio, so that the quota bounds the work of reads, hashes and snapshots.
  static constexpr size_t kMaxRatio = 32;

  size_t plain_bytes = 0;
  size_t value_at = 0;                  ///< where in `summary` the field of the value belongs
  std::string_view summary;             ///< the record without that field
  uint8_t dictionary = 0;               ///< 0: none
  std::string_view frame;               ///< that field, as a frame of Zstandard
  std::optional<uint32_t> plain_crc{};  ///< of the whole plain record; releases 0.2 and 0.3 stored none

  /// No field of a protobuf message has the tag 0.
  static bool Is(std::string_view stored) { return !stored.empty() && stored.front() == '\0'; }
  /// Returns nullopt if `stored` is malformed.
  static std::optional<CompressedRecord> Parse(std::string_view stored);
  /// The uncompressed size of any stored record. Corruption can make the result wrong, but not huge.
  static size_t PlainSize(std::string_view stored) {
    return Is(stored) ? Parse(stored).value_or(CompressedRecord()).plain_bytes : stored.size();
  }

  /// Crc32c(crc, the plain record), without decompressing. Nothing if there is no `plain_crc`.
  std::optional<uint32_t> ExtendCrc(uint32_t crc) const;
  void AppendTo(std::string& out) const;
  /// The plain record, in `buffer`. `with` is the dictionary. Errors: DataLoss.
  absl::StatusOr<std::string_view> Decompress(const compression::Dictionary* with, std::string& buffer) const;
};

/// The user's value in a plain record, with its tag and length. Empty if the record has none.
std::string_view ValueField(std::string_view record);

}  // namespace kvorum::backend
