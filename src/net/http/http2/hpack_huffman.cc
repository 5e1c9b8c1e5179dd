#include "net/http/http2/hpack_huffman.h"

#include <array>
#include <cstdint>
#include <span>

#include "net/http/http2/hpack_format.h"

namespace kvorum::http {
namespace {

constexpr int kShortestCodeBits = 5;
constexpr int kLongestCodeBits = 30;
constexpr uint16_t kEndMark = 256;

struct HuffmanSymbol {
  uint16_t value = 0;
  uint8_t bits = 0;
};

struct HuffmanTables {
  /// By the next 8 bits. Letters, digits and most punctuation have such short codes; for others `bits` is 0.
  std::array<HuffmanSymbol, 256> short_codes{};
  std::array<uint16_t, hpack::kCodeBits.size()> in_code_order{};
  // By code length: one past the last code, and the number of codes of at most that length.
  std::array<uint32_t, kLongestCodeBits + 1> end_code{};
  std::array<uint16_t, kLongestCodeBits + 1> end_place{};

  constexpr HuffmanTables() {
    uint32_t code = 0;
    uint16_t place = 0;
    for (uint8_t bits = kShortestCodeBits; bits <= kLongestCodeBits; ++bits) {
      code <<= 1;
      for (uint16_t value = 0; value <= kEndMark; ++value) {
        if (hpack::kCodeBits[value] != bits) continue;
        for (uint32_t rest = 0; bits <= 8 && rest < 1U << (8 - bits); ++rest) {
          short_codes[code << (8 - bits) | rest] = {value, bits};
        }
        in_code_order[place++] = value;
        ++code;
      }
      end_code[bits] = code;
      end_place[bits] = place;
    }
  }

  /// Decodes the symbol in the highest bits of `window`.
  HuffmanSymbol Next(uint64_t window) const {
    if (const HuffmanSymbol symbol = short_codes[window >> 56]; symbol.bits != 0) return symbol;
    uint8_t bits = 9;
    while (window >> (64 - bits) >= end_code[bits]) ++bits;
    return {in_code_order[end_place[bits] - (end_code[bits] - (window >> (64 - bits)))], bits};
  }
};

constexpr HuffmanTables kHuffman;
static_assert(kHuffman.end_code[kLongestCodeBits] == 1U << kLongestCodeBits, "any bits begin with a code");

}  // namespace

std::optional<std::string_view> DecodeHuffman(std::string_view code, std::string& buffer) {
  const size_t max_bytes = code.size() * 8 / kShortestCodeBits;
  if (buffer.size() < max_bytes) buffer.resize(max_bytes);
  const std::span<char> out(buffer);
  size_t size = 0;
  uint64_t window = 0;
  int bits = 0;  // valid bits at the top of the window
  for (;;) {
    for (; bits <= 56 && !code.empty(); code.remove_prefix(1), bits += 8) {
      window |= uint64_t{static_cast<uint8_t>(code[0])} << (56 - bits);
    }
    const HuffmanSymbol symbol = kHuffman.Next(window);
    if (symbol.bits > bits) break;
    if (symbol.value == kEndMark) return std::nullopt;
    out[size++] = static_cast<char>(symbol.value);
    window <<= symbol.bits;
    bits -= symbol.bits;
  }
  // The last byte is filled up with ones.
  if (bits > 7 || window != ~(UINT64_MAX >> bits)) return std::nullopt;
  return std::string_view(buffer).substr(0, size);
}

}  // namespace kvorum::http
