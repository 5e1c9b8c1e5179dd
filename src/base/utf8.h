#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum {

/// Returns the length of the well-formed UTF-8 sequence (RFC 3629 §4) at the front of `text`, or 0.
/// REQUIRES: `text` starts with a byte >= 0x80
size_t Utf8SequenceLength(std::string_view text);

/// Well-formed UTF-8: no overlong forms, no surrogates, nothing over U+10FFFF.
bool IsUtf8(std::string_view text);

/// Replaces each byte of invalid UTF-8 with U+FFFD, as Go does.
std::string ToUtf8(std::string_view text);

/// REQUIRES: `code` is at most U+10FFFF
void AppendUtf8(std::string& text, uint32_t code);

}  // namespace kvorum
