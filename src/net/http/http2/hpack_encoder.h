#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/http/http2/hpack_format.h"

namespace kvorum::http {

/// Makes the header blocks of a connection's responses. The few fields that are in every gRPC response go
/// into the table and stay there, so that each takes one byte. Others are sent as they are.
class HpackEncoder {
 public:
  /// The client's SETTINGS_HEADER_TABLE_SIZE. A table that has shrunk does not grow again.
  void LimitTable(uint32_t bytes);

  // These append to a block. Blocks must be sent in the order in which they were made.

  /// Must come first in each block.
  void Begin(std::string& block);
  static void AddStatus(std::string& block, int status);
  /// The name is sent in lower case.
  void Add(std::string& block, std::string_view name, std::string_view value);

 private:
  std::vector<std::pair<std::string, std::string>> table_;  // oldest first
  size_t used_bytes_ = 0;
  size_t capacity_bytes_ = hpack::kDefaultTableBytes;
  bool capacity_due_ = false;  // the next block must announce the capacity
};

}  // namespace kvorum::http
