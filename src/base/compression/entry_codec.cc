#include "base/compression/entry_codec.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <utility>

#include "base/compression/frame_compressor.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "base/wire.h"

namespace kvorum::compression {
namespace {

/// An empty header and field 20000 of InternalRaftRequest. etcd and earlier releases stop at such a request,
/// and do not skip it. `etcdctl backup` recognises a v3 request by its header, and leaves the request out.
constexpr std::string_view kTag("\xa2\x06\x00\x82\xe2\x09", 6);
/// Leaves room for a timestamp.
constexpr size_t kMaxPlainBytes = kMaxEntryBytes + 1024;

absl::Status Malformed() { return absl::DataLossError("malformed compressed entry"); }

void AppendPiece(std::string& out, std::string_view piece) {
  wire::AppendVarint(out, piece.size());
  out.append(piece);
}

bool TakePiece(std::string_view* in, std::string_view* piece) {
  uint64_t bytes = 0;
  if (!wire::TakeVarint(in, &bytes) || bytes > in->size()) return false;
  *piece = in->substr(0, bytes);
  in->remove_prefix(bytes);
  return true;
}

struct Head {
  uint64_t slot = 0;                ///< from 1; 0: no dictionary
  std::string_view new_dictionary;  ///< if not empty, replaces the slot's dictionary
  uint64_t plain_bytes = 0;
  std::string_view body;
};

absl::StatusOr<Head> ParseHead(std::string_view data) {
  Head head;
  if (!IsCompressedEntry(data)) return Malformed();
  data.remove_prefix(kTag.size());
  const bool is_valid = TakePiece(&data, &head.body) && data.empty() &&
                        wire::TakeVarint(&head.body, &head.slot) && head.slot <= kSlots &&
                        TakePiece(&head.body, &head.new_dictionary) &&
                        wire::TakeVarint(&head.body, &head.plain_bytes) && head.plain_bytes <= kMaxPlainBytes;
  if (!is_valid) return Malformed();
  return head;
}

/// Returns whether `pieces` fill `out` exactly.
bool Expand(std::string_view pieces, const SharedDictionary& dictionary, std::span<char> out,
            CompressedValues& values) {
  for (std::string_view literal; TakePiece(&pieces, &literal) && literal.size() <= out.size();) {
    out = out.subspan(literal.copy(out.data(), literal.size()));
    if (pieces.empty()) return out.empty() && !values.empty();
    uint64_t bytes = 0;
    std::string_view frame;
    if (!wire::TakeVarint(&pieces, &bytes) || bytes < kLeastBytes || bytes > out.size() ||
        !TakePiece(&pieces, &frame) || !Decompress(dictionary.get(), frame, out.first(bytes)) ||
        std::exchange(out.front(), kTagInEntry) != kTagInRecord)
      return false;
    values.push_back({.from_end = out.size(),
                      .field_bytes = bytes,
                      .frame = Bytes::Copy(frame),
                      .dictionary = dictionary});
    out = out.subspan(bytes);
  }
  return false;
}

}  // namespace

bool IsCompressedEntry(std::string_view data) { return data.starts_with(kTag); }

Bytes EntryEncoder::Encode(std::string_view plain, const CompressedValues& values) {
  const SharedDictionary& dictionary = values.front().dictionary;
  size_t slot = std::ranges::find(slots_, dictionary) - slots_.begin();
  const bool is_new = dictionary != nullptr && slot == kSlots;
  if (is_new) {
    slot = std::exchange(next_slot_, (next_slot_ + 1) % kSlots);
    slots_.at(slot) = dictionary;
  }
  std::string body;
  constexpr size_t kUsualOtherBytes = 512;
  body.reserve(values.front().frame.size() + kUsualOtherBytes);
  wire::AppendVarint(body, dictionary == nullptr ? 0 : slot + 1);
  AppendPiece(body, is_new ? dictionary->content() : std::string_view());
  wire::AppendVarint(body, plain.size());
  wire::AppendVarint(body, Crc32c(0, plain));
  for (const CompressedValue& value : values) {
    AppendPiece(body, plain.substr(0, plain.size() - value.from_end));
    wire::AppendVarint(body, value.field_bytes);
    AppendPiece(body, value.frame.view());
    plain.remove_prefix(plain.size() - value.from_end + value.field_bytes);
  }
  AppendPiece(body, plain);

  std::string head(kTag);
  wire::AppendVarint(head, body.size());
  return Bytes::Write(head.size() + body.size(), [&](BufferWriter& out) {
    out.Append(head);
    out.Append(body);
  });
}

absl::StatusOr<EncodedEntry> EntryDecoder::Open(std::string_view data) {
  KVORUM_ASSIGN_OR_RETURN(const Head head, ParseHead(data));
  EncodedEntry entry{.dictionary = nullptr, .plain_bytes = head.plain_bytes, .body = head.body};
  if (head.slot == 0) return entry;
  SharedDictionary& slot = slots_.at(head.slot - 1);
  if (!head.new_dictionary.empty()) slot = Dictionary::Of(head.new_dictionary);
  if (slot == nullptr)
    return absl::DataLossError("the dictionary of a compressed entry is missing or corrupt");
  entry.dictionary = slot;
  return entry;
}

absl::StatusOr<EncodedEntry> EncodedEntry::Reopen(std::string_view data, SharedDictionary dictionary) {
  KVORUM_ASSIGN_OR_RETURN(const Head head, ParseHead(data));
  return EncodedEntry{
      .dictionary = std::move(dictionary), .plain_bytes = head.plain_bytes, .body = head.body};
}

absl::Status EncodedEntry::Decompress(Bytes* plain, SharedValues* values) const {
  std::string_view pieces = body;
  uint64_t crc = 0;
  if (!wire::TakeVarint(&pieces, &crc)) return Malformed();
  auto found = std::make_shared<CompressedValues>();
  bool is_whole = false;
  Bytes data = Bytes::Write(plain_bytes, [&](BufferWriter& out) {
    is_whole = Expand(pieces, dictionary, out.Take(plain_bytes), *found);
  });
  if (!is_whole) return Malformed();
  if (Crc32c(0, data.view()) != crc) return absl::DataLossError("checksum mismatch in a decompressed entry");
  *plain = std::move(data);
  *values = std::move(found);
  return absl::OkStatus();
}

}  // namespace kvorum::compression
