#include "api/v3/setting_text.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/config/go_text.h"
#include "base/config/quantities.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "store/settings/settings.h"

namespace kvorum::api_v3 {
namespace {

constexpr size_t kMaxTextBytes = 64;
constexpr int64_t kMaxVoters = 15;

std::optional<int64_t> ParseQuota(std::string_view text) {
  if (text == "-1") return settings::kUnlimited;
  const std::optional<int64_t> bytes = config::ParseSize(text);
  return bytes.value_or(0) != 0 ? bytes : config::ParseCount(text, {""});
}

std::optional<int64_t> ParseVoters(std::string_view text) {
  if (text == "auto" || text == "0") return settings::kAsManyAsFit;
  const std::optional<int64_t> voters = config::ParseCount(text, {""});
  return voters <= kMaxVoters ? voters : std::nullopt;
}

std::optional<int64_t> ParseSwitch(std::string_view text) {
  if (text == "on" || text == "yes") return 1;
  if (text == "off" || text == "no") return 0;
  return config::ParseBool(text);
}

}  // namespace

absl::StatusOr<std::string_view> ParseSettingName(std::string_view text) {
  std::string plain = config::Normalized(text.substr(0, kMaxTextBytes));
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
  const std::string plain = text.size() > kMaxTextBytes ? "" : config::Normalized(text);
  const auto or_error = [name](std::optional<int64_t> number,
                               std::string_view forms) -> absl::StatusOr<int64_t> {
    if (number) return *number;
    return absl::InvalidArgumentError(fmt::format("kvorum: {} must be {}", name, forms));
  };
  if (name == settings::kQuota)
    return or_error(ParseQuota(plain), "a size such as 8GiB, 500MB or 8589934592, or unlimited");
  if (name == settings::kRetention)
    return or_error(config::ParseRetention(plain.empty() ? "" : text),
                    "a time such as 30m or 7d, a count such as 1000revisions, or off");
  if (name == settings::kVoters) return or_error(ParseVoters(plain), "a number from 1 to 15, or auto");
  return or_error(ParseSwitch(plain), "on or off");
}

}  // namespace kvorum::api_v3
