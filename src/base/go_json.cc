#include "base/go_json.h"

#include <array>
#include <bit>
#include <concepts>
#include <cstdint>
#include <cstring>

#include "base/utf8.h"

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

/// Empty if the character has no escape of two characters.
std::string_view ShortEscape(char c) {
  switch (c) {
    case '"':
      return "\\\"";
    case '\\':
      return "\\\\";
    case '\n':
      return "\\n";
    case '\r':
      return "\\r";
    case '\t':
      return "\\t";
    default:
      return {};
  }
}

/// Calls `emit` with each piece of the escaped text.
void Escape(std::string_view text, std::invocable<std::string_view> auto emit) {
  while (!text.empty()) {
    const size_t plain = PlainLength(text);
    emit(text.substr(0, plain));
    text.remove_prefix(plain);
    if (text.empty()) break;
    size_t length = 1;
    if (static_cast<uint8_t>(text.front()) < 0x80) {
      constexpr std::string_view kDigits = "0123456789abcdef";
      const std::array numbered{'\\', 'u', '0', '0', kDigits[text.front() / 16], kDigits[text.front() % 16]};
      const std::string_view named = ShortEscape(text.front());
      emit(named.empty() ? std::string_view(numbered) : named);
    } else if (const size_t unicode = PlainUnicodeLength(text); unicode > 0) {
      emit(text.substr(0, unicode));
      length = unicode;
    } else if (IsLineSeparator(text)) {
      emit(text[2] == '\xa8' ? "\\u2028" : "\\u2029");
      length = 3;
    } else {
      emit("\\ufffd");
    }
    text.remove_prefix(length);
  }
}

}  // namespace

void AppendJsonString(std::string& out, std::string_view text) {
  out += '"';
  AppendJsonText(out, text);
  out += '"';
}

void AppendJsonText(std::string& out, std::string_view text) {
  Escape(text, [&out](std::string_view piece) { out += piece; });
}

size_t JsonTextSize(std::string_view text) {
  size_t size = 0;
  Escape(text, [&size](std::string_view piece) { size += piece.size(); });
  return size;
}

}  // namespace kvorum
