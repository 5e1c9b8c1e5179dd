#include "store/settings/syntax.h"

#include <array>
#include <chrono>
#include <utility>

#include "base/config/go_text.h"
#include "base/config/quantities.h"
#include "base/log.h"
#include "fmt/format.h"
#include "store/settings/settings.h"

namespace kvorum::settings {
namespace {

constexpr int64_t kMaxVoters = 15;

/// Exact, so that two different sizes never look the same.
std::string FormatSize(int64_t bytes) {
  if (bytes < 0) return "unlimited";
  constexpr auto kUnits = std::to_array<std::pair<int64_t, std::string_view>>(
      {{int64_t{1} << 30, "GiB"}, {1'000'000'000, "GB"}, {int64_t{1} << 20, "MiB"}, {1'000'000, "MB"}});
  for (const auto& [unit, suffix] : kUnits) {
    if (bytes % unit == 0) return fmt::format("{}{}", bytes / unit, suffix);
  }
  return fmt::to_string(bytes);
}

std::optional<int64_t> ParseSize(std::string_view written) {
  const std::string text = config::Normalized(written);
  if (text == "-1") return kUnlimited;
  const std::optional<int64_t> bytes = config::ParseSize(text);
  return bytes.value_or(0) != 0 ? bytes : config::ParseCount(text, {""});
}

std::string FormatRetention(int64_t number) {
  if (number == 0) return "off";
  if (number < 0) return fmt::format("{} revisions", 0 - static_cast<uint64_t>(number));
  return FormatDuration(std::chrono::nanoseconds(number));
}

std::string FormatVoters(int64_t number) {
  if (number == kAsManyAsFit) return "auto";
  return number == 0 ? "not set" : fmt::to_string(number);
}

std::optional<int64_t> ParseVoters(std::string_view written) {
  const std::string text = config::Normalized(written);
  if (text == "auto" || text == "0") return kAsManyAsFit;
  const std::optional<int64_t> voters = config::ParseCount(text, {""});
  return voters <= kMaxVoters ? voters : std::nullopt;
}

std::string FormatSwitch(int64_t number) { return number != 0 ? "on" : "off"; }

std::optional<int64_t> ParseSwitch(std::string_view written) {
  const std::string text = config::Normalized(written);
  if (text == "on" || text == "yes") return 1;
  if (text == "off" || text == "no") return 0;
  return config::ParseBool(text);
}

}  // namespace

constinit const Syntax kSizeSyntax = {.format = &FormatSize,
                                      .parse = &ParseSize,
                                      .forms = "a size such as 8GiB, 500MB or 8589934592, or unlimited"};
constinit const Syntax kRetentionSyntax = {
    .format = &FormatRetention,
    .parse = &config::ParseRetention,
    .forms = "a time such as 30m or 7d, a count such as 1000revisions, or off"};
constinit const Syntax kVotersSyntax = {
    .format = &FormatVoters, .parse = &ParseVoters, .forms = "a number from 1 to 15, or auto"};
constinit const Syntax kSwitchSyntax = {.format = &FormatSwitch, .parse = &ParseSwitch, .forms = "on or off"};

}  // namespace kvorum::settings
