#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "operations/archive/format/codec.h"

namespace kvorum::archive {

/// The maximum uncompressed size of one object.
inline constexpr size_t kMaxUnpackedBytes = size_t{1} << 30;

/// Builds one archive object: an uncompressed header and a compressed body, each with its size and checksum.
class Packer {
 public:
  /// REQUIRES: exactly `body_bytes` are appended
  Packer(std::string_view head, size_t body_bytes, Codec codec);
  /// Appends to the body. A few large calls compress better than many small ones.
  void Append(std::string_view body);
  /// Returns the object. Call this only once.
  std::string Finish();

 private:
  std::string object_;
  size_t numbers_at_ = 0;  ///< offset in object_ of the body's sizes and checksum
  size_t unpacked_ = 0;
  uint32_t crc_ = 0;
  const std::unique_ptr<Encoder> encoder_;
};
std::string Pack(std::string_view head, std::string_view body, Codec codec = Codec::kDeflate);

struct Unpacked {
  std::string head;
  std::string body;
};
/// Errors: DataLoss if the object is corrupt or truncated; LacksKeyError if it is encrypted.
absl::StatusOr<Unpacked> Unpack(std::string_view object);
Codec CodecOf(std::string_view object);
/// Returns only the header. `object` may be just the first bytes of an object.
absl::StatusOr<std::string> UnpackHead(std::string_view object);

}  // namespace kvorum::archive
