#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace kvorum::mvcc {

/// The 8 bytes of `key` after `prefix`, padded with zeros, as a number with the same sort order.
inline uint64_t KeyHead(std::string_view key, size_t prefix) {
  uint64_t head = 0;
  if (key.size() >= prefix + 8) {
    std::memcpy(&head, key.data() + prefix, 8);
  } else if (key.size() > prefix && key.size() >= 8) {
    // Keys often differ in their last few bytes only, and a copy of a variable length is slow.
    std::memcpy(&head, key.data() + key.size() - 8, 8);
    head >>= 8 * (prefix + 8 - key.size());
  } else if (key.size() > prefix) {
    std::memcpy(&head, key.data() + prefix, key.size() - prefix);
  }
  return std::byteswap(head);
}

inline size_t CommonPrefix(std::string_view a, std::string_view b) {
  const size_t n = std::min(a.size(), b.size());
  return std::mismatch(a.begin(), a.begin() + static_cast<ptrdiff_t>(n), b.begin()).first - a.begin();
}

}  // namespace kvorum::mvcc
