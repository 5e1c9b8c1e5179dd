#pragma once

#include <boost/locale/utf.hpp>
#include <cstdint>
#include <string_view>
#include <utility>

namespace kvorum::cli {

/// Also returns the length in bytes. An invalid byte is returned as is. REQUIRES: `text` is not empty
inline std::pair<uint32_t, size_t> FirstCodePoint(std::string_view text) {
  const char* end = text.data();
  const uint32_t code = boost::locale::utf::utf_traits<char>::decode(end, text.data() + text.size());
  if (!boost::locale::utf::is_valid_codepoint(code)) return {static_cast<unsigned char>(text[0]), 1};
  return {code, static_cast<size_t>(end - text.data())};
}

}  // namespace kvorum::cli
