#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "base/bytes.h"
#include "http/http2/hpack_format.h"

namespace kvorum::http {

/// Reads the header blocks of a connection's requests, with a table of the default size. It keeps a field
/// that is incomplete, so the caller has to limit the length of a block.
class HpackDecoder {
 public:
  /// The texts are valid during the call.
  using OnField = absl::FunctionRef<void(std::string_view name, std::string_view value)>;

  /// The next piece of a block. False: malformed, and the connection's later blocks mean nothing.
  bool Feed(std::string_view piece, OnField on_field);
  /// False: the block ended within a field.
  bool EndBlock();

  /// False within a field.
  bool between_fields() const { return incomplete_.empty(); }
  /// While it stays the same, so do the fields that some bytes stand for.
  uint64_t table_version() const { return table_version_; }
  /// In place of Feed, for whole fields that are known to leave the table as it is.
  void SkipFields() { block_has_field_ = true; }

 private:
  class Input;
  struct Entry {
    hpack::Field field;
    Bytes text;  // that the field refers to
  };

  // These read one field, or one change of the table's size. False: it is malformed or incomplete, and
  // nothing has changed.
  bool ReadPart(Input& input, OnField on_field);
  bool ReadLiteral(Input& input, bool for_table, OnField on_field);

  /// Null where there is none.
  const hpack::Field* At(size_t index) const;
  void Insert(hpack::Field field);
  void Evict();

  std::deque<Entry> table_;  // oldest first
  size_t used_bytes_ = 0;
  size_t capacity_bytes_ = hpack::kDefaultTableBytes;
  uint64_t table_version_ = 0;

  bool block_has_field_ = false;
  std::string incomplete_;
  std::string name_room_;
  std::string value_room_;
};

}  // namespace kvorum::http
