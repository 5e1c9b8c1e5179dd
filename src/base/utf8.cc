#include "base/utf8.h"

#include <boost/locale/utf.hpp>
#include <cstdint>
#include <iterator>

namespace kvorum {

namespace utf = boost::locale::utf;

size_t Utf8SequenceLength(std::string_view text) {
  auto end = text.begin();
  const utf::code_point code = utf::utf_traits<char>::decode(end, text.end());
  return utf::is_valid_codepoint(code) ? static_cast<size_t>(end - text.begin()) : 0;
}

bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    const size_t length = static_cast<uint8_t>(text.front()) < 0x80 ? 1 : Utf8SequenceLength(text);
    if (length == 0) return false;
    text.remove_prefix(length);
  }
  return true;
}

std::string ToUtf8(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const size_t length = static_cast<uint8_t>(text.front()) < 0x80 ? 1 : Utf8SequenceLength(text);
    out += length == 0 ? std::string_view("\xef\xbf\xbd") : text.substr(0, length);
    text.remove_prefix(length == 0 ? 1 : length);
  }
  return out;
}

void AppendUtf8(std::string& text, uint32_t code) {
  utf::utf_traits<char>::encode(code, std::back_inserter(text));
}

}  // namespace kvorum
