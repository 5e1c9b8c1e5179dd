#include "store/backend/compressed_record.h"

#include <algorithm>
#include <cstring>

#include "base/crc32c.h"
#include "base/wire.h"
#include "store/backend/backend_format.h"

namespace kvorum::backend {
namespace {

/// Begins a skippable Zstandard frame of four bytes, so releases that do not know the CRC ignore it.
constexpr std::string_view kCrcFrame("\x50\x2a\x4d\x18\x04\0\0\0", 8);

std::optional<uint32_t> TakeCrc(std::string_view* frames) {
  uint32_t crc = 0;
  if (!frames->starts_with(kCrcFrame) || frames->size() < kCrcFrame.size() + sizeof(crc)) return std::nullopt;
  std::memcpy(&crc, frames->data() + kCrcFrame.size(), sizeof(crc));
  frames->remove_prefix(kCrcFrame.size() + sizeof(crc));
  return crc;
}

}  // namespace

std::optional<CompressedRecord> CompressedRecord::Parse(std::string_view stored) {
  if (!Is(stored)) return std::nullopt;
  std::string_view rest = stored.substr(std::min(stored.find_first_not_of('\0'), stored.size()));
  uint64_t plain_bytes = 0;
  uint64_t value_at = 0;
  uint64_t summary_bytes = 0;
  const bool is_valid = wire::TakeVarint(&rest, &plain_bytes) && wire::TakeVarint(&rest, &value_at) &&
                        wire::TakeVarint(&rest, &summary_bytes) && summary_bytes < rest.size() &&
                        value_at <= summary_bytes && summary_bytes < plain_bytes &&
                        plain_bytes / kMaxRatio <= stored.size();
  if (!is_valid) return std::nullopt;
  std::string_view frame = rest.substr(summary_bytes + 1);
  const std::optional<uint32_t> plain_crc = TakeCrc(&frame);
  return CompressedRecord{.plain_bytes = plain_bytes,
                          .value_at = value_at,
                          .summary = rest.substr(0, summary_bytes),
                          .dictionary = static_cast<uint8_t>(rest[summary_bytes]),
                          .frame = frame,
                          .plain_crc = plain_crc};
}

std::optional<uint32_t> CompressedRecord::ExtendCrc(uint32_t crc) const {
  if (!plain_crc) return std::nullopt;
  return CombineCrc32c(crc, *plain_crc, plain_bytes);
}

void CompressedRecord::AppendTo(std::string& out) const {
  const size_t content = summary.size() + frame.size();
  out.append(std::max(plain_bytes / kMaxRatio, content + 1) - content, '\0');
  for (const size_t number : {plain_bytes, value_at, summary.size()}) wire::AppendVarint(out, number);
  out.append(summary).append(1, static_cast<char>(dictionary));
  if (plain_crc) out.append(kCrcFrame).append(reinterpret_cast<const char*>(&*plain_crc), sizeof(uint32_t));
  out.append(frame);
}

absl::StatusOr<std::string_view> CompressedRecord::Decompress(const compression::Dictionary* with,
                                                              std::string& buffer) const {
  const std::string_view before = summary.substr(0, value_at);
  const std::string_view after = summary.substr(value_at);
  const size_t field_bytes = plain_bytes - summary.size();
  buffer.resize(plain_bytes);
  char* const field = buffer.data() + before.copy(buffer.data(), before.size());
  if (!compression::Decompress(with, frame, {field, field_bytes}))
    return absl::DataLossError("undecodable compressed record");
  after.copy(field + field_bytes, after.size());
  if (plain_crc && Crc32c(0, buffer) != plain_crc)
    return absl::DataLossError("checksum mismatch in a decompressed record");
  return buffer;
}

std::string_view ValueField(std::string_view record) {
  wire::Reader reader(record);
  std::string_view rest = record;
  for (wire::Field field; reader.Next(&field); rest = reader.rest()) {
    if (field.number == kValueField) return rest.substr(0, rest.size() - reader.rest().size());
  }
  return {};
}

}  // namespace kvorum::backend
