#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum {

/// The value of a hexadecimal digit, or -1.
int HexDigit(char c);

/// Parses 1 to 16 hexadecimal digits of either case. Returns nullopt for any other input.
std::optional<uint64_t> ParseHex(std::string_view digits);

/// Appends Go's escape for an unprintable byte: \n, \x1b.
void AppendByteEscape(std::string& out, unsigned char byte);

}  // namespace kvorum
