#include "base/go_json.h"

#include <array>
#include <bit>
#include <cstring>

#include "base/utf8.h"
#include "fmt/format.h"

namespace kvorum {
namespace {

/// Whether the byte is a character that stands for itself.
bool IsPlain(char byte) {
  const auto c = static_cast<uint8_t>(byte);
  return c >= 0x20 && c < 0x80 && c != '"' && c != '\\' && c != '<' && c != '>' && c != '&';
}

/// The compiler makes SSE2 or NEON instructions of these.
using ByteVector = int8_t __attribute__((vector_size(16)));

/// How many bytes in front stand for themselves.
size_t PlainLength(std::string_view text) {
  size_t i = 0;
  for (ByteVector bytes; text.size() - i >= sizeof(bytes); i += sizeof(bytes)) {
    std::memcpy(&bytes, text.data() + i, sizeof(bytes));
    // As signed numbers, those from 0x80 on are less than 0x20 too. '<' and '>' differ in one bit, and so do
    // '"' and '&'.
    const ByteVector special =
        (bytes < 0x20) | (bytes == '\\') | ((bytes | ('<' ^ '>')) == '>') | ((bytes | ('"' ^ '&')) == '&');
    const auto [low, high] = std::bit_cast<std::array<uint64_t, 2>>(special);
    if ((low | high) != 0)
      return i + static_cast<size_t>(low != 0 ? std::countr_zero(low) : 64 + std::countr_zero(high)) / 8;
  }
  while (i < text.size() && IsPlain(text[i])) ++i;
  return i;
}

bool IsLineSeparator(std::string_view text) {
  return text.size() >= 3 && text[0] == '\xe2' && text[1] == '\x80' &&
         (text[2] == '\xa8' || text[2] == '\xa9');
}

/// PlainLength, for characters beyond ASCII.
size_t PlainUnicodeLength(std::string_view text) {
  std::string_view rest = text;
  while (!rest.empty() && static_cast<uint8_t>(rest.front()) >= 0x80 && !IsLineSeparator(rest)) {
    const size_t length = Utf8SequenceLength(rest);
    if (length == 0) break;
    rest.remove_prefix(length);
  }
  return text.size() - rest.size();
}

void AppendEscaped(std::string& out, char c) {
  switch (c) {
    case '"':
      out += "\\\"";
      break;
    case '\\':
      out += "\\\\";
      break;
    case '\n':
      out += "\\n";
      break;
    case '\r':
      out += "\\r";
      break;
    case '\t':
      out += "\\t";
      break;
    default:
      out += fmt::format("\\u{:04x}", static_cast<uint8_t>(c));
  }
}

}  // namespace

void AppendJsonString(std::string& out, std::string_view text) {
  out += '"';
  AppendJsonText(out, text);
  out += '"';
}

void AppendJsonText(std::string& out, std::string_view text) {
  while (!text.empty()) {
    const size_t plain = PlainLength(text);
    out += text.substr(0, plain);
    text.remove_prefix(plain);
    if (text.empty()) break;
    if (static_cast<uint8_t>(text.front()) < 0x80) {
      AppendEscaped(out, text.front());
      text.remove_prefix(1);
      continue;
    }
    size_t length = PlainUnicodeLength(text);
    if (length > 0) {
      out += text.substr(0, length);
    } else if (IsLineSeparator(text)) {
      out += text[2] == '\xa8' ? "\\u2028" : "\\u2029";
      length = 3;
    } else {
      out += "\\ufffd";
      length = 1;
    }
    text.remove_prefix(length);
  }
}

}  // namespace kvorum
