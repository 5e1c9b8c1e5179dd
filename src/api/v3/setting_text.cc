#include "api/v3/setting_text.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "config/go_text.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "settings/settings.h"

namespace kvorum::api_v3 {
namespace {

constexpr size_t kMaxTextBytes = 64;
constexpr int64_t kMaxVoters = 15;

/// In lower case, and without white space.
std::string Plain(std::string_view text) {
  std::string plain;
  for (const char letter : text) {
    if (!absl::ascii_isspace(static_cast<unsigned char>(letter)))
      plain += absl::ascii_tolower(static_cast<unsigned char>(letter));
  }
  return plain;
}

/// A positive number with nothing but one of `suffixes` behind it.
std::optional<int64_t> ParseCount(std::string_view text, std::initializer_list<std::string_view> suffixes) {
  int64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  const bool is_good =
      error == std::errc() && count > 0 && std::ranges::count(suffixes, text.substr(end - text.data())) > 0;
  return is_good ? std::optional(count) : std::nullopt;
}

std::optional<int64_t> ParseQuota(std::string_view text) {
  if (text == "unlimited" || text == "-1") return settings::kUnlimited;
  if (const std::optional<int64_t> bytes = ParseCount(text, {"", "b"})) return bytes;
  const size_t digits = std::min(text.find_first_not_of("0123456789."), text.size());
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + digits, number);
  std::string_view unit = text.substr(digits);
  const size_t power = unit.empty() ? std::string_view::npos : std::string_view("kmgt").find(unit[0]);
  if (error != std::errc() || end != text.data() + digits || power == std::string_view::npos)
    return std::nullopt;
  unit.remove_prefix(1);
  const bool is_binary = unit == "i" || unit == "ib";
  if (!is_binary && !unit.empty() && unit != "b") return std::nullopt;
  for (size_t i = 0; i <= power; ++i) number *= is_binary ? 1024 : 1000;
  return number >= 1 && number < 1e18 ? std::optional(static_cast<int64_t>(std::round(number)))
                                      : std::nullopt;
}

std::optional<int64_t> ParseRetention(std::string_view text) {
  if (text == "off" || text == "0") return 0;
  if (const std::optional<int64_t> revisions = ParseCount(text, {"revisions", "revision"}))
    return -*revisions;
  const std::optional<std::chrono::nanoseconds> period = config::ParseDuration(text);
  return period && period->count() >= 0 ? std::optional(period->count()) : std::nullopt;
}

std::optional<int64_t> ParseVoters(std::string_view text) {
  if (text == "auto" || text == "0") return settings::kAsManyAsFit;
  const std::optional<int64_t> voters = ParseCount(text, {""});
  return voters <= kMaxVoters ? voters : std::nullopt;
}

std::optional<int64_t> ParseSwitch(std::string_view text) {
  if (text == "on" || text == "yes") return 1;
  if (text == "off" || text == "no") return 0;
  return config::ParseBool(text);
}

}  // namespace

absl::StatusOr<std::string_view> ParseSettingName(std::string_view text) {
  std::string plain = Plain(text.substr(0, kMaxTextBytes));
  std::ranges::replace(plain, '_', '-');
  plain.erase(0, plain.find_first_not_of('-'));
  if (plain == "quota") return settings::kQuota;
  if (plain == "retention") return settings::kRetention;
  if (const auto* found = std::ranges::find(settings::kNames, plain); found != settings::kNames.end())
    return *found;
  return absl::InvalidArgumentError(
      fmt::format("kvorum: unknown setting; the settings are {}", fmt::join(settings::kNames, ", ")));
}

absl::StatusOr<int64_t> ParseSetting(std::string_view name, std::string_view text) {
  const std::string plain = text.size() > kMaxTextBytes ? "" : Plain(text);
  const auto or_error = [name](std::optional<int64_t> number,
                               std::string_view forms) -> absl::StatusOr<int64_t> {
    if (number) return *number;
    return absl::InvalidArgumentError(fmt::format("kvorum: {} must be {}", name, forms));
  };
  if (name == settings::kQuota)
    return or_error(ParseQuota(plain), "a size such as 8GiB, 500MB or 8589934592, or unlimited");
  if (name == settings::kRetention)
    return or_error(ParseRetention(plain), "a time such as 30m or 7d, a count such as 1000revisions, or off");
  if (name == settings::kVoters) return or_error(ParseVoters(plain), "a number from 1 to 15, or auto");
  return or_error(ParseSwitch(plain), "on or off");
}

}  // namespace kvorum::api_v3
