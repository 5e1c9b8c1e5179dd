#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "archive/format/codec.h"

namespace kvorum::archive {

/// Most that Unpack makes of one object.
inline constexpr size_t kMostUnpackedBytes = size_t{1} << 30;

/// One object of an archive: a head as it is and a body compressed, each with its size and sum.
class Packer {
 public:
  /// REQUIRES: exactly `body_bytes` are appended
  Packer(std::string_view head, size_t body_bytes, Codec codec);
  /// The next bytes of the body. Few large pieces are compressed better than many small ones.
  void Append(std::string_view body);
  /// The object, once.
  std::string Finish();

 private:
  std::string object_;
  size_t numbers_at_ = 0;  ///< of object_: the body's sizes and its sum
  size_t unpacked_ = 0;
  uint32_t crc_ = 0;
  const std::unique_ptr<Encoder> encoder_;
};
std::string Pack(std::string_view head, std::string_view body, Codec codec = Codec::kDeflate);

struct Unpacked {
  std::string head;
  std::string body;
};
/// Errors: DataLoss where something was changed or is missing, LacksKeyError where it is encrypted.
absl::StatusOr<Unpacked> Unpack(std::string_view object);
/// The head alone, of an object or of its first bytes.
absl::StatusOr<std::string> UnpackHead(std::string_view object);

}  // namespace kvorum::archive
