#include "store/mvcc/record_format.h"

#include <cstring>

#include "base/check.h"
#include "base/wire.h"

namespace kvorum::mvcc {
namespace {

using wire::PutVarint;
using wire::VarintSize;

// Every field of mvccpb.KeyValue and mvccpb.Event has a one-byte tag.
constexpr char kKeyTag = wire::Tag(1, wire::Type::kLength);
constexpr char kCreateTag = wire::Tag(2, wire::Type::kVarint);
constexpr char kModTag = wire::Tag(3, wire::Type::kVarint);
constexpr char kVersionTag = wire::Tag(4, wire::Type::kVarint);
constexpr char kValueTag = wire::Tag(5, wire::Type::kLength);
constexpr char kLeaseTag = wire::Tag(6, wire::Type::kVarint);
constexpr char kEventTypeTag = wire::Tag(1, wire::Type::kVarint);
constexpr char kEventKvTag = wire::Tag(2, wire::Type::kLength);
constexpr char kEventPrevTag = wire::Tag(3, wire::Type::kLength);
constexpr char kResponseEventTag = wire::Tag(11, wire::Type::kLength);
constexpr int64_t kEventTypeDelete = 1;

int64_t LoadBigEndian(const char* in) {
  uint64_t v = 0;
  std::memcpy(&v, in, sizeof v);
  return static_cast<int64_t>(__builtin_bswap64(v));
}

size_t IntSize(int64_t v) { return v == 0 ? 0 : 1 + VarintSize(static_cast<uint64_t>(v)); }

char* PutInt(char* out, char tag, int64_t v) {
  if (v == 0) return out;
  *out++ = tag;
  return PutVarint(out, static_cast<uint64_t>(v));
}

size_t BytesSize(size_t size) { return 1 + VarintSize(size) + size; }

char* PutLength(char* out, char tag, size_t size) {
  *out++ = tag;
  return PutVarint(out, size);
}

char* PutBytes(char* out, char tag, std::string_view data) {
  out = PutLength(out, tag, data.size());
  if (!data.empty()) std::memcpy(out, data.data(), data.size());
  return out + data.size();
}

}  // namespace

std::optional<ParsedRevision> ParseRevisionKey(std::string_view key) {
  const bool tombstone = key.size() == kTombstoneKeySize;
  if (!tombstone && key.size() != kRevisionKeySize) return std::nullopt;
  if (key[8] != '_' || (tombstone && key[17] != 't')) return std::nullopt;
  const Revision revision{LoadBigEndian(key.data()), LoadBigEndian(key.data() + 9)};
  if (revision.main < 0 || revision.sub < 0) return std::nullopt;
  return ParsedRevision{revision, tombstone};
}

std::optional<Record> ParseRecord(std::string_view encoded) {
  Record record;
  wire::Reader reader(encoded);
  for (wire::Field field; reader.Next(&field);) {
    const bool is_bytes = field.number == 1 || field.number == 5;
    if (field.number <= 6 && (field.type == wire::Type::kLength) != is_bytes) return std::nullopt;
    const auto number = static_cast<int64_t>(field.varint);
    switch (field.number) {
      case 1:
        record.key = field.bytes;
        break;
      case 2:
        record.create_revision = number;
        break;
      case 3:
        record.mod_revision = number;
        break;
      case 4:
        record.version = number;
        break;
      case 5:
        record.value = field.bytes;
        break;
      case 6:
        record.lease = LeaseId(number);
        break;
      default:
        break;
    }
  }
  if (!reader.ok()) return std::nullopt;
  return record;
}

size_t RecordSize(const Record& r) {
  return BytesSize(r.key.size()) + IntSize(r.create_revision) + IntSize(r.mod_revision) + IntSize(r.version) +
         (r.value.empty() ? 0 : BytesSize(r.value.size())) + IntSize(r.lease.value());
}

void WriteRecord(const Record& r, std::span<char> out) {
  char* end = PutBytes(out.data(), kKeyTag, r.key);
  end = PutInt(end, kCreateTag, r.create_revision);
  end = PutInt(end, kModTag, r.mod_revision);
  end = PutInt(end, kVersionTag, r.version);
  if (!r.value.empty()) end = PutBytes(end, kValueTag, r.value);
  end = PutInt(end, kLeaseTag, r.lease.value());
  KVORUM_CHECK(end - out.data() == std::ssize(out), "a record of {} bytes", end - out.data());
}

Bytes EncodeRecord(const Record& record) {
  const size_t size = RecordSize(record);
  return Bytes::Build(size, [&](char* out) { WriteRecord(record, {out, size}); });
}

Bytes EncodeTombstone(std::string_view key) {
  return Bytes::Build(BytesSize(key.size()), [&](char* out) { PutBytes(out, kKeyTag, key); });
}

Bytes EncodeEvent(const EventLayout& layout,
                  absl::FunctionRef<void(std::span<char> record, std::span<char> previous)> fill) {
  const int64_t type = layout.is_deletion ? kEventTypeDelete : 0;
  const size_t event = IntSize(type) + BytesSize(layout.record_bytes) +
                       (layout.previous_bytes ? BytesSize(*layout.previous_bytes) : 0);
  return Bytes::Build(BytesSize(event), [&](char* out) {
    out = PutInt(PutLength(out, kResponseEventTag, event), kEventTypeTag, type);
    const std::span record(PutLength(out, kEventKvTag, layout.record_bytes), layout.record_bytes);
    if (!layout.previous_bytes) return fill(record, {});
    fill(record, {PutLength(record.data() + record.size(), kEventPrevTag, *layout.previous_bytes),
                  *layout.previous_bytes});
  });
}

}  // namespace kvorum::mvcc
