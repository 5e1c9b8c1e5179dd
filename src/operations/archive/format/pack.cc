#include "operations/archive/format/pack.h"

#include <utility>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/format/encryption.h"

namespace kvorum::archive {
namespace {

// magic | head: size 4, checksum 4, bytes | body: uncompressed size 4, size 4, checksum 4, bytes. Numbers are
// little-endian. The checksums are CRC-32C; the body's covers the compressed bytes.
constexpr std::string_view kDeflateMagic = "kvorum archive 1\n";
constexpr std::string_view kZstdMagic = "kvorum archive 3\n";
static_assert(kDeflateMagic.size() == kZstdMagic.size());
constexpr size_t kNumberBytes = 4;
/// Space for the numbers, and for the codec's overhead on incompressible data.
constexpr size_t kSlack = 1024;

void AppendNumber(std::string& out, size_t number) {
  for (size_t i = 0; i < kNumberBytes; ++i) out.push_back(static_cast<char>(number >> (8 * i)));
}

/// Consumes a number from the front of `*rest`. REQUIRES: `*rest` is long enough
uint32_t TakeNumber(std::string_view* rest) {
  uint32_t number = 0;
  for (size_t i = 0; i < kNumberBytes; ++i) {
    number |= static_cast<uint32_t>(static_cast<uint8_t>((*rest)[i])) << (8 * i);
  }
  rest->remove_prefix(kNumberBytes);
  return number;
}

absl::Status CorruptionError(std::string_view reason) {
  return absl::DataLossError(fmt::format("an archive object is corrupt: {}", reason));
}

absl::StatusOr<std::string> TakeHead(std::string_view* rest) {
  if (rest->starts_with(kEncryptedMagic))
    return LacksKeyError("the archive is encrypted: pass its keys with --archive-key-file");
  if (!rest->starts_with(kDeflateMagic) && !rest->starts_with(kZstdMagic))
    return CorruptionError("unknown file signature");
  rest->remove_prefix(kDeflateMagic.size());
  if (rest->size() < 2 * kNumberBytes) return CorruptionError("the object is truncated");
  const uint32_t size = TakeNumber(rest);
  const uint32_t crc = TakeNumber(rest);
  if (rest->size() < size) return CorruptionError("the object is truncated");
  std::string head(rest->substr(0, size));
  rest->remove_prefix(size);
  if (Crc32c(0, head) != crc) return CorruptionError("header checksum mismatch");
  return head;
}

}  // namespace

Packer::Packer(std::string_view head, size_t body_bytes, Codec codec)
    : encoder_(Encoder::New(codec, body_bytes)) {
  object_.reserve(head.size() + body_bytes + body_bytes / kCodecBlockBytes + kSlack);
  object_ += codec == Codec::kZstd ? kZstdMagic : kDeflateMagic;
  AppendNumber(object_, head.size());
  AppendNumber(object_, Crc32c(0, head));
  object_ += head;
  numbers_at_ = object_.size();
  object_.append(3 * kNumberBytes, '\0');
}

void Packer::Append(std::string_view body) {
  unpacked_ += body.size();
  KVORUM_CHECK(unpacked_ <= kMaxUnpackedBytes, "an object of {} bytes", unpacked_);
  while (!body.empty()) {
    const std::string_view block =
        body.substr(0, body.size() <= kMaxCodecBlockBytes ? body.size() : kCodecBlockBytes);
    body.remove_prefix(block.size());
    const size_t begin = object_.size();
    encoder_->Append(block, &object_);
    crc_ = Crc32c(crc_, std::string_view(object_).substr(begin));
  }
}

std::string Packer::Finish() {
  const size_t begin = object_.size();
  encoder_->Finish(&object_);
  std::string numbers;
  AppendNumber(numbers, unpacked_);
  AppendNumber(numbers, object_.size() - numbers_at_ - 3 * kNumberBytes);
  AppendNumber(numbers, Crc32c(crc_, std::string_view(object_).substr(begin)));
  object_.replace(numbers_at_, numbers.size(), numbers);
  return std::move(object_);
}

std::string Pack(std::string_view head, std::string_view body, Codec codec) {
  Packer packer(head, body.size(), codec);
  packer.Append(body);
  return packer.Finish();
}

absl::StatusOr<std::string> UnpackHead(std::string_view object) { return TakeHead(&object); }

Codec CodecOf(std::string_view object) {
  return object.starts_with(kZstdMagic) ? Codec::kZstd : Codec::kDeflate;
}

absl::StatusOr<Unpacked> Unpack(std::string_view object) {
  const Codec codec = CodecOf(object);
  Unpacked unpacked;
  KVORUM_ASSIGN_OR_RETURN(unpacked.head, TakeHead(&object));
  if (object.size() < 3 * kNumberBytes) return CorruptionError("the object is truncated");
  const uint32_t size = TakeNumber(&object);
  const uint32_t packed = TakeNumber(&object);
  const uint32_t crc = TakeNumber(&object);
  if (object.size() != packed) return CorruptionError("the object is truncated");
  if (Crc32c(0, object) != crc) return CorruptionError("checksum mismatch");
  if (size > kMaxUnpackedBytes || !MayDecodeTo(codec, object, size))
    return CorruptionError("the declared size is too large");
  unpacked.body.resize(size);
  if (!Decode(codec, object, &unpacked.body)) return CorruptionError("decompression failed");
  return unpacked;
}

}  // namespace kvorum::archive
