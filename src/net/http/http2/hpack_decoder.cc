#include "net/http/http2/hpack_decoder.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "net/http/http2/hpack_huffman.h"

namespace kvorum::http {
namespace {

/// 7-bit groups after an integer's first byte.
constexpr int kMaxNumberGroups = 5;
constexpr size_t kKeptBufferBytes = 1 << 10;

struct CodedText {
  std::string_view bytes;
  bool huffman = false;

  std::optional<std::string_view> Decode(std::string& buffer) const {
    return huffman ? DecodeHuffman(bytes, buffer) : bytes;
  }
};

}  // namespace

/// The unread part of a piece.
class HpackDecoder::Input {
 public:
  explicit Input(std::string_view bytes) : rest_(bytes) {}

  std::string_view rest() const { return rest_; }
  /// Whether a read failed only for lack of input.
  bool ran_out() const { return ran_out_; }

  bool ReadNumber(hpack::Prefix prefix, size_t* number) {
    if (!Has(1)) return false;
    *number = TakeByte() & prefix.mask();
    if (*number < prefix.mask()) return true;
    for (int group = 0; group < kMaxNumberGroups && Has(1); ++group) {
      const size_t byte = TakeByte();
      *number += (byte & 0x7f) << (7 * group);
      if (byte < 0x80) return true;
    }
    return false;
  }

  bool ReadText(CodedText* text) {
    if (!Has(1)) return false;
    text->huffman = hpack::kHuffmanText.Begins(rest_[0]);
    size_t size = 0;
    if (!ReadNumber(hpack::kPlainText, &size) || !Has(size)) return false;
    text->bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return true;
  }

 private:
  bool Has(size_t size) {
    ran_out_ = rest_.size() < size;
    return !ran_out_;
  }
  size_t TakeByte() {
    const auto byte = static_cast<uint8_t>(rest_[0]);
    rest_.remove_prefix(1);
    return byte;
  }

  std::string_view rest_;
  bool ran_out_ = false;
};

bool HpackDecoder::Feed(std::string_view piece, OnField on_field) {
  const bool continues = !incomplete_.empty();
  if (continues) piece = incomplete_.append(piece);
  for (Input input(piece); !piece.empty(); piece = input.rest()) {
    if (ReadPart(input, on_field)) continue;
    if (!input.ran_out()) return false;
    break;
  }
  if (continues) {
    incomplete_.erase(0, incomplete_.size() - piece.size());
  } else if (!piece.empty()) {
    incomplete_ = piece;
  }
  return true;
}

bool HpackDecoder::EndBlock() {
  if (!incomplete_.empty()) return false;
  block_has_field_ = false;
  for (std::string* buffer : {&incomplete_, &name_buffer_, &value_buffer_}) {
    if (buffer->capacity() > kKeptBufferBytes) std::string().swap(*buffer);
  }
  return true;
}

bool HpackDecoder::ReadPart(Input& input, OnField on_field) {
  const char first = input.rest()[0];
  size_t number = 0;
  if (hpack::kIndexed.Begins(first)) {
    const hpack::Field* field = input.ReadNumber(hpack::kIndexed, &number) ? At(number) : nullptr;
    if (field == nullptr) return false;
    block_has_field_ = true;
    on_field(field->name, field->value);
    return true;
  }
  if (!hpack::kTableSize.Begins(first)) {
    return ReadLiteral(input, hpack::kLiteralForTable.Begins(first), on_field);
  }
  if (block_has_field_ || !input.ReadNumber(hpack::kTableSize, &number) ||
      number > hpack::kDefaultTableBytes) {
    return false;
  }
  capacity_bytes_ = number;
  ++table_version_;
  Evict();
  return true;
}

bool HpackDecoder::ReadLiteral(Input& input, bool for_table, OnField on_field) {
  size_t index = 0;
  if (!input.ReadNumber(for_table ? hpack::kLiteralForTable : hpack::kLiteral, &index)) return false;
  CodedText coded_name;
  if (index != 0) {
    const hpack::Field* named = At(index);
    if (named == nullptr) return false;
    coded_name.bytes = named->name;
  } else if (!input.ReadText(&coded_name)) {
    return false;
  }
  CodedText coded_value;
  if (!input.ReadText(&coded_value)) return false;
  // Decode only complete fields, or a long name would be decoded again for each piece of the value.
  const std::optional<std::string_view> name = coded_name.Decode(name_buffer_);
  const std::optional<std::string_view> value = coded_value.Decode(value_buffer_);
  if (!name || !value) return false;
  block_has_field_ = true;
  on_field(*name, *value);
  if (for_table) Insert({*name, *value});
  return true;
}

const hpack::Field* HpackDecoder::At(size_t index) const {
  if (index == 0) return nullptr;
  if (index <= hpack::kStaticTable.size()) return &hpack::kStaticTable[index - 1];
  index -= hpack::kStaticTable.size();
  return index <= table_.size() ? &table_[table_.size() - index].field : nullptr;
}

void HpackDecoder::Insert(hpack::Field field) {
  // Copy first, because the name may point into an entry that gets evicted. An oversized entry empties the
  // table.
  Bytes text = Bytes::Build(field.name.size() + field.value.size(), [&field](char* out) {
    std::ranges::copy(field.value, std::ranges::copy(field.name, out).out);
  });
  const hpack::Field kept{text.view().substr(0, field.name.size()), text.view().substr(field.name.size())};
  table_.push_back({kept, std::move(text)});
  used_bytes_ += field.bytes();
  ++table_version_;
  Evict();
}

void HpackDecoder::Evict() {
  while (used_bytes_ > capacity_bytes_) {
    used_bytes_ -= table_.front().field.bytes();
    table_.pop_front();
  }
}

}  // namespace kvorum::http
