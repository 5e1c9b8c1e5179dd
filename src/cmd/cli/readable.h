#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::cli {

enum class Colors : uint8_t { kNo, kYes };

/// A key or a line of text for a terminal: what would not be seen, or would steer the terminal, is escaped.
std::string ReadableKey(std::string_view key);

/// The same for text of several lines.
std::string ReadableText(std::string_view text);

/// The same for JSON, which stays valid.
std::string ReadableJson(std::string_view json);

/// A value for people: text as it is, JSON indented, an object of Kubernetes with its kind, name and fields,
/// other bytes escaped, with their number. Long ones that are no text are cut, and say so.
std::string ReadableValue(std::string_view value, Colors colors);

}  // namespace kvorum::cli
