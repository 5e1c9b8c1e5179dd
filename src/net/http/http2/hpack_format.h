#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

/// The format of HTTP/2's header blocks (RFC 7541).
namespace kvorum::http::hpack {

/// The first byte of a representation: a bit pattern, followed by `bits` bits of an integer. If those bits
/// are all ones, the integer continues in 7-bit groups, least significant first.
struct Prefix {
  uint8_t pattern;
  int bits;

  constexpr size_t mask() const { return (size_t{1} << bits) - 1; }
  constexpr bool Begins(char byte) const { return (static_cast<uint8_t>(byte) & ~mask()) == pattern; }
};
inline constexpr Prefix kIndexed{0x80, 7};
/// Literals have the index of their name, or 0 and the name; then the value.
inline constexpr Prefix kLiteralForTable{0x40, 6};
inline constexpr Prefix kTableSize{0x20, 5};
/// Never-indexed literals have the same prefix length.
inline constexpr Prefix kLiteral{0x00, 4};
inline constexpr Prefix kPlainText{0x00, 7};
inline constexpr Prefix kHuffmanText{0x80, 7};

inline constexpr size_t kDefaultTableBytes = 4096;

struct Field {
  std::string_view name;
  std::string_view value;

  /// The field's size for the limits of tables and header lists.
  constexpr size_t bytes() const { return name.size() + value.size() + 32; }
};

/// Indexes start at 1. The dynamic table follows, newest entry first.
inline constexpr std::array<Field, 61> kStaticTable = {{
    {":authority", ""},
    {":method", "GET"},
    {":method", "POST"},
    {":path", "/"},
    {":path", "/index.html"},
    {":scheme", "http"},
    {":scheme", "https"},
    {":status", "200"},
    {":status", "204"},
    {":status", "206"},
    {":status", "304"},
    {":status", "400"},
    {":status", "404"},
    {":status", "500"},
    {"accept-charset", ""},
    {"accept-encoding", "gzip, deflate"},
    {"accept-language", ""},
    {"accept-ranges", ""},
    {"accept", ""},
    {"access-control-allow-origin", ""},
    {"age", ""},
    {"allow", ""},
    {"authorization", ""},
    {"cache-control", ""},
    {"content-disposition", ""},
    {"content-encoding", ""},
    {"content-language", ""},
    {"content-length", ""},
    {"content-location", ""},
    {"content-range", ""},
    {"content-type", ""},
    {"cookie", ""},
    {"date", ""},
    {"etag", ""},
    {"expect", ""},
    {"expires", ""},
    {"from", ""},
    {"host", ""},
    {"if-match", ""},
    {"if-modified-since", ""},
    {"if-none-match", ""},
    {"if-range", ""},
    {"if-unmodified-since", ""},
    {"last-modified", ""},
    {"link", ""},
    {"location", ""},
    {"max-forwards", ""},
    {"proxy-authenticate", ""},
    {"proxy-authorization", ""},
    {"range", ""},
    {"referer", ""},
    {"refresh", ""},
    {"retry-after", ""},
    {"server", ""},
    {"set-cookie", ""},
    {"strict-transport-security", ""},
    {"transfer-encoding", ""},
    {"user-agent", ""},
    {"vary", ""},
    {"via", ""},
    {"www-authenticate", ""},
}};
inline constexpr size_t kStatus200Index = 8;

/// The length of the Huffman code of each byte, and last of the end mark. The code is canonical: codes rise
/// with their length, and then with their byte.
inline constexpr std::array<uint8_t, 257> kCodeBits = {
    13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28,
    28, 28, 28, 28, 28, 28, 6,  10, 10, 12, 13, 6,  8,  11, 10, 10, 8,  11, 8,  6,  6,  6,  5,  5,  5,  6,
    6,  6,  6,  6,  6,  6,  7,  8,  15, 6,  12, 10, 13, 6,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,
    7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  8,  7,  8,  13, 19, 13, 14, 6,  15, 5,  6,  5,  6,  5,  6,  6,
    6,  5,  7,  7,  6,  6,  6,  5,  6,  7,  6,  5,  5,  6,  7,  7,  7,  7,  7,  15, 11, 14, 13, 28, 20, 22,
    20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23,
    22, 23, 23, 24, 22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22,
    23, 23, 20, 22, 22, 22, 23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25,
    19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22,
    25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30};

}  // namespace kvorum::http::hpack
