#include "archive/pack.h"

#include <isa-l/igzip_lib.h>

#include <memory>
#include <vector>

#include "archive/encryption.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::archive {
namespace {

// magic | head: size 4, sum 4, bytes | body: size unpacked 4, size 4, sum 4, bytes. Numbers little-endian;
// the sums are CRC-32C, that of the body over its compressed bytes.
constexpr std::string_view kMagic = "kvorum archive 1\n";
constexpr size_t kNumberBytes = 4;
/// What deflate may add where nothing can be compressed.
constexpr size_t kSlack = 1024;
constexpr size_t kMostTogether = kPackedTogether + kPackedTogether / 4;
constexpr size_t kSampleBytes = size_t{32} << 10;
/// The most bytes of a block that is not compressed (RFC 1951 §3.2.4).
constexpr size_t kStoredBytes = 0xffff;
/// No byte of deflate stands for more than so many.
constexpr size_t kMostExpansion = 1032;

void AppendNumber(std::string& out, size_t number) {
  for (size_t i = 0; i < kNumberBytes; ++i) out.push_back(static_cast<char>(number >> (8 * i)));
}

/// Takes a number off the front of `*rest`. REQUIRES: it has one
uint32_t TakeNumber(std::string_view* rest) {
  uint32_t number = 0;
  for (size_t i = 0; i < kNumberBytes; ++i) {
    number |= static_cast<uint32_t>(static_cast<uint8_t>((*rest)[i])) << (8 * i);
  }
  rest->remove_prefix(kNumberBytes);
  return number;
}

absl::Status Damaged(std::string_view why) {
  return absl::DataLossError(fmt::format("an object of the archive is damaged: {}", why));
}

absl::StatusOr<std::string> TakeHead(std::string_view* rest) {
  if (rest->starts_with(kEncryptedMagic))
    return LacksKeyError("the archive is encrypted: its keys are needed in --archive-key-file");
  if (!rest->starts_with(kMagic)) return Damaged("it does not begin as one does");
  rest->remove_prefix(kMagic.size());
  if (rest->size() < 2 * kNumberBytes) return Damaged("it is cut short");
  const uint32_t size = TakeNumber(rest);
  const uint32_t crc = TakeNumber(rest);
  if (rest->size() < size) return Damaged("it is cut short");
  std::string head(rest->substr(0, size));
  rest->remove_prefix(size);
  if (Crc32c(0, head) != crc) return Damaged("the checksum of its head does not match");
  return head;
}

/// Appends the body as it is, as deflate that another block follows.
void AppendStored(std::string_view body, std::string* out) {
  while (!body.empty()) {
    const std::string_view block = body.substr(0, kStoredBytes);
    body.remove_prefix(block.size());
    out->push_back(0);
    const auto size = static_cast<uint32_t>(block.size());
    for (const uint32_t number : {size, ~size}) {
      out->push_back(static_cast<char>(number));
      out->push_back(static_cast<char>(number >> 8));
    }
    out->append(block);
  }
}

}  // namespace

struct Packer::Compressor {
  /// The body as deflate that another block follows, until the next call. REQUIRES: at most kMostTogether
  std::string_view Deflate(std::string_view body) {
    isal_deflate_stateless_init(&stream);
    stream.level = 1;
    stream.level_buf = level_memory;
    stream.level_buf_size = sizeof level_memory;
    stream.flush = FULL_FLUSH;
    stream.next_in = reinterpret_cast<uint8_t*>(const_cast<char*>(body.data()));
    stream.avail_in = static_cast<uint32_t>(body.size());
    stream.next_out = packed;
    stream.avail_out = sizeof packed;
    KVORUM_CHECK(isal_deflate_stateless(&stream) == COMP_OK, "cannot compress {} bytes", body.size());
    return {reinterpret_cast<const char*>(packed), stream.total_out};
  }

  isal_zstream stream;
  uint8_t level_memory[ISAL_DEF_LVL1_DEFAULT];
  uint8_t packed[kMostTogether + kMostTogether / 64 + kSlack];
};

Packer::Packer(std::string_view head, size_t usual_bytes)
    : compressor_(std::make_unique_for_overwrite<Compressor>()) {
  object_.reserve(kMagic.size() + head.size() + usual_bytes + usual_bytes / kPackedTogether + kSlack);
  object_ += kMagic;
  AppendNumber(object_, head.size());
  AppendNumber(object_, Crc32c(0, head));
  object_ += head;
  numbers_at_ = object_.size();
  object_.append(3 * kNumberBytes, '\0');
}

Packer::~Packer() = default;

void Packer::Append(std::string_view body) {
  unpacked_ += body.size();
  KVORUM_CHECK(unpacked_ <= kMostUnpackedBytes, "an object of {} bytes", unpacked_);
  while (!body.empty()) {
    const std::string_view block =
        body.substr(0, body.size() <= kMostTogether ? body.size() : kPackedTogether);
    body.remove_prefix(block.size());
    const size_t begin = object_.size();
    // Its beginning tells whether the rest is worth the time. Base64, say, gets a quarter smaller, and
    // unpacking it takes longer than reading that quarter from a disk.
    const auto is_worth_it = [](std::string_view packed, size_t size) {
      return packed.size() <= size / 10 * 7;
    };
    const std::string_view sample = block.substr(0, kSampleBytes);
    std::string_view packed = compressor_->Deflate(sample);
    bool worth_it = is_worth_it(packed, sample.size());
    if (worth_it && sample.size() < block.size()) {
      packed = compressor_->Deflate(block);
      worth_it = is_worth_it(packed, block.size());
    }
    if (worth_it) {
      object_ += packed;
    } else {
      AppendStored(block, &object_);
    }
    crc_ = Crc32c(crc_, std::string_view(object_).substr(begin));
  }
}

std::string Packer::Finish() {
  constexpr std::string_view kLastBlock("\x01\0\0\xff\xff", 5);  // stored, of no bytes
  object_ += kLastBlock;
  std::string numbers;
  AppendNumber(numbers, unpacked_);
  AppendNumber(numbers, object_.size() - numbers_at_ - 3 * kNumberBytes);
  AppendNumber(numbers, Crc32c(crc_, kLastBlock));
  object_.replace(numbers_at_, numbers.size(), numbers);
  return std::move(object_);
}

std::string Pack(std::string_view head, std::string_view body) {
  Packer packer(head, body.size());
  packer.Append(body);
  return packer.Finish();
}

absl::StatusOr<std::string> UnpackHead(std::string_view object) { return TakeHead(&object); }

absl::StatusOr<Unpacked> Unpack(std::string_view object) {
  Unpacked unpacked;
  KVORUM_ASSIGN_OR_RETURN(unpacked.head, TakeHead(&object));
  if (object.size() < 3 * kNumberBytes) return Damaged("it is cut short");
  const uint32_t size = TakeNumber(&object);
  const uint32_t packed = TakeNumber(&object);
  const uint32_t crc = TakeNumber(&object);
  if (object.size() != packed) return Damaged("it is cut short");
  if (Crc32c(0, object) != crc) return Damaged("its checksum does not match");
  if (size > kMostUnpackedBytes || size / kMostExpansion > packed)
    return Damaged("it says that it is too large");
  unpacked.body.resize(size);
  const auto state = std::make_unique<inflate_state>();
  isal_inflate_init(state.get());
  state->next_in = reinterpret_cast<uint8_t*>(const_cast<char*>(object.data()));
  state->avail_in = static_cast<uint32_t>(object.size());
  state->next_out = reinterpret_cast<uint8_t*>(unpacked.body.data());
  state->avail_out = size;
  if (isal_inflate_stateless(state.get()) != ISAL_DECOMP_OK || state->total_out != size) {
    return Damaged("it cannot be unpacked");
  }
  return unpacked;
}

}  // namespace kvorum::archive
