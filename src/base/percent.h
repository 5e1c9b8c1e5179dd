#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

// Percent encoding (RFC 3986, section 2.1).

namespace kvorum {

/// Letters, digits and "-._~", which need no escape in any part of a URL.
bool IsUnreserved(char c);

/// Escapes every byte that is not plain.
std::string PercentEncode(std::string_view text, bool (*is_plain)(char) = &IsUnreserved);

/// What '+' stands for: a space in forms and queries.
enum class Plus : uint8_t { kPlus, kSpace };

/// Null if an escape is malformed.
std::optional<std::string> PercentDecode(std::string_view text, Plus plus = Plus::kPlus);
/// The same without an allocation. The result is a view of the start of `text`.
std::optional<std::string_view> PercentDecodeInPlace(std::span<char> text, Plus plus);

}  // namespace kvorum
