#pragma once

#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum {

inline constexpr std::string_view kNotTextError = "the file is not UTF-8 text";

/// Whether the bytes are UTF-8 without a NUL character.
bool IsUtf8Text(std::string_view bytes);

std::string_view WithoutByteOrderMark(std::string_view text);

/// Returns the text of a file, as a view of `content` without the byte order mark. Line ends are unchanged.
/// Errors: InvalidArgument with the line and kNotTextError, to which the caller adds the file's name.
absl::StatusOr<std::string_view> DecodeText(std::string_view content);

/// absl::StripAsciiWhitespace, for the standard library's view, which Debian 12's Abseil does not accept.
std::string_view StripWhitespace(std::string_view text);

}  // namespace kvorum
