#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::config {

// Flags and `kvorumctl settings set` read their values with these functions. Case and white space do not
// matter.

/// In lower case, and without white space.
std::string Normalized(std::string_view text);
/// Parses a positive number followed by one of `suffixes`.
std::optional<int64_t> ParseCount(std::string_view text, std::initializer_list<std::string_view> suffixes);
/// "8GiB", "1.5 MB" or "8G", in bytes; -1 for "unlimited". Nothing for a number without a unit.
std::optional<int64_t> ParseSize(std::string_view written);
/// "30m" or "7d" in nanoseconds, "1000 revisions" as -1000, and "off" as 0. Nothing for a number without a
/// unit, and for "6M", which could mean months, millions or minutes.
std::optional<int64_t> ParseRetention(std::string_view written);

}  // namespace kvorum::config
