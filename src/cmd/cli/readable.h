#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::cli {

enum class Colors : uint8_t { kNo, kYes };

/// Escapes invisible and control characters in a key or a line, for a terminal.
std::string ReadableKey(std::string_view key);

/// The same for text of several lines.
std::string ReadableText(std::string_view text);

/// The same for JSON, which stays valid.
std::string ReadableJson(std::string_view json);

/// Formats a value for people: text unchanged, JSON indented, and a Kubernetes object by kind, name and
/// fields. Binary values are escaped, truncated if long, and followed by their size.
std::string ReadableValue(std::string_view value, Colors colors);

}  // namespace kvorum::cli
