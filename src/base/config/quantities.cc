#include "base/config/quantities.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "absl/strings/ascii.h"
#include "base/config/go_text.h"

namespace kvorum::config {

std::string Normalized(std::string_view text) {
  std::string plain;
  for (const char letter : text) {
    if (!absl::ascii_isspace(static_cast<unsigned char>(letter)))
      plain += absl::ascii_tolower(static_cast<unsigned char>(letter));
  }
  return plain;
}

std::optional<int64_t> ParseCount(std::string_view text, std::initializer_list<std::string_view> suffixes) {
  int64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  const bool is_good =
      error == std::errc() && count > 0 && std::ranges::contains(suffixes, text.substr(end - text.data()));
  return is_good ? std::optional(count) : std::nullopt;
}

std::optional<int64_t> ParseSize(std::string_view written) {
  const std::string text = Normalized(written);
  if (text == "unlimited") return -1;
  if (const std::optional<int64_t> bytes = ParseCount(text, {"b"})) return bytes;
  const size_t digits = std::min(text.find_first_not_of("0123456789."), text.size());
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + digits, number);
  std::string_view unit = std::string_view(text).substr(digits);
  const size_t power = unit.empty() ? std::string_view::npos : std::string_view("kmgt").find(unit[0]);
  if (error != std::errc() || end != text.data() + digits || power == std::string_view::npos)
    return std::nullopt;
  unit.remove_prefix(1);
  const bool is_binary = unit == "i" || unit == "ib";
  if (!is_binary && !unit.empty() && unit != "b") return std::nullopt;
  for (size_t i = 0; i <= power; ++i) number *= is_binary ? 1024 : 1000;
  return number < 1e18 ? std::optional(static_cast<int64_t>(std::round(number))) : std::nullopt;
}

std::optional<int64_t> ParseRetention(std::string_view written) {
  const std::string text = Normalized(written);
  if (written.contains('M') && text.find_first_of("dhs") == std::string::npos) return std::nullopt;
  if (text == "off" || text == "0") return 0;
  if (const std::optional<int64_t> revisions = ParseCount(text, {"revisions", "revision"}))
    return -*revisions;
  const std::optional<std::chrono::nanoseconds> period = ParseDuration(text);
  return period && period->count() >= 0 ? std::optional(period->count()) : std::nullopt;
}

}  // namespace kvorum::config
