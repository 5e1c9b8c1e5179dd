#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "base/bytes.h"
#include "net/http/http2/hpack_format.h"

namespace kvorum::http {

/// Decodes the header blocks of a connection's requests, with a table of the default size. Incomplete fields
/// are buffered, so the caller must limit the length of a block.
class HpackDecoder {
 public:
  /// The strings are valid only during the call.
  using OnField = absl::FunctionRef<void(std::string_view name, std::string_view value)>;

  /// Decodes the next piece of a block. Returns false for malformed input, after which the decoder is
  /// unusable.
  bool Feed(std::string_view piece, OnField on_field);
  /// False: the block ended within a field.
  bool EndBlock();

  /// False within a field.
  bool between_fields() const { return incomplete_.empty(); }
  /// While the version is unchanged, equal bytes decode to equal fields.
  uint64_t table_version() const { return table_version_; }
  /// Replaces Feed for complete fields that are known not to change the table.
  void SkipFields() { block_has_field_ = true; }

 private:
  class Input;
  struct Entry {
    hpack::Field field;
    Bytes text;  // owns the field's strings
  };

  // These read one field or table size update. For malformed or incomplete input, they return false and
  // change no decoder state.
  bool ReadPart(Input& input, OnField on_field);
  bool ReadLiteral(Input& input, bool for_table, OnField on_field);

  /// Returns null for an invalid index.
  const hpack::Field* At(size_t index) const;
  void Insert(hpack::Field field);
  void Evict();

  std::deque<Entry> table_;  // oldest first
  size_t used_bytes_ = 0;
  size_t capacity_bytes_ = hpack::kDefaultTableBytes;
  uint64_t table_version_ = 0;

  bool block_has_field_ = false;
  std::string incomplete_;
  std::string name_buffer_;
  std::string value_buffer_;
};

}  // namespace kvorum::http
