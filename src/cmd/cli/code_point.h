#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "base/utf8.h"

namespace kvorum::cli {

/// Also returns the length in bytes. An invalid byte is returned as is. REQUIRES: `text` is not empty
inline std::pair<uint32_t, size_t> FirstCodePoint(std::string_view text) {
  const auto first = static_cast<unsigned char>(text[0]);
  const size_t length = first < 0x80 ? 0 : Utf8SequenceLength(text);
  if (length == 0) return {first, 1};
  uint32_t code = first & (0x7fU >> length);
  for (const char c : text.substr(1, length - 1)) code = code << 6 | (static_cast<unsigned char>(c) & 0x3fU);
  return {code, length};
}

}  // namespace kvorum::cli
