#include "store/settings/quota_rules.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include "base/config/quantities.h"
#include "base/utf8.h"
#include "fmt/format.h"

namespace kvorum::settings {
namespace {

/// One limit of a rule is the setting whose name is `name_prefix` followed by the pattern.
struct LimitName {
  std::string_view name_prefix;
  int64_t QuotaRule::* limit;
};
constexpr auto kLimitNames =
    std::to_array<LimitName>({{.name_prefix = "prefix-bytes:", .limit = &QuotaRule::bytes},
                              {.name_prefix = "prefix-keys:", .limit = &QuotaRule::keys}});

/// Null if `name` is not a limit of a rule.
const LimitName* FindLimitName(std::string_view name) {
  const auto* const found = std::ranges::find_if(
      kLimitNames, [name](const LimitName& limit) { return name.starts_with(limit.name_prefix); });
  return found == kLimitNames.end() ? nullptr : found;
}

std::string FormatKeyCount(int64_t keys) { return keys < 0 ? "unlimited" : fmt::to_string(keys); }

/// Removes separators between groups of three digits. Elsewhere, a comma may be meant as a decimal point.
std::string WithoutDigitGroups(std::string text) {
  for (size_t end = text.size(); end > 4 && (text[end - 4] == ',' || text[end - 4] == '_'); end -= 4) {
    if (text.find_first_not_of("0123456789", end - 3) != std::string::npos) break;
    text.erase(end - 4, 1);
  }
  return text;
}

std::optional<int64_t> ParseKeyCount(std::string_view written) {
  const std::string text = WithoutDigitGroups(config::Normalized(written));
  // The suffixes k and M have the same meaning as in a size. Units of bytes are probably a mistake.
  if (text.ends_with('b') || text.ends_with('i')) return std::nullopt;
  return kSizeSyntax.parse(text);
}

absl::Status PatternError(std::string_view cause) {
  return absl::InvalidArgumentError(fmt::format("kvorum: {}", cause));
}

}  // namespace

constinit const Syntax kKeyCountSyntax = {.format = &FormatKeyCount,
                                          .parse = &ParseKeyCount,
                                          .forms = "a positive number such as 200000 or 200k, or unlimited"};

absl::Status CheckPattern(std::string_view pattern) {
  if (pattern.empty())
    return PatternError("the pattern is empty; the setting quota-backend-bytes limits the whole database");
  if (pattern.size() > kMaxPatternBytes)
    return PatternError(fmt::format("the pattern is longer than {} bytes", kMaxPatternBytes));
  const auto is_control = [](unsigned char byte) { return byte < ' ' || byte == '\x7f'; };
  if (!IsUtf8(pattern) || std::ranges::any_of(pattern, is_control))
    return PatternError("the pattern must be UTF-8 text without control characters");
  if (pattern.front() == ' ' || pattern.back() == ' ')
    return PatternError("the pattern begins or ends with a space");
  for (size_t at = pattern.find('*'); at != std::string_view::npos; at = pattern.find('*', at + 1)) {
    const bool begins_segment = at == 0 || pattern[at - 1] == '/';
    if (begins_segment && at + 1 == pattern.size()) {
      return PatternError(
          "the pattern ends with *: add a / for each child separately, or remove the * for all keys with "
          "that prefix");
    }
    if (!begins_segment || pattern[at + 1] != '/') {
      return PatternError(
          "a * must be a whole segment, as in /registry/*/; a pattern without * covers all keys that begin "
          "with the pattern");
    }
  }
  return absl::OkStatus();
}

std::vector<QuotaRule> QuotaRulesIn(const Settings& settings) {
  std::map<std::string_view, QuotaRule> by_pattern;
  for (const auto& [name, value] : settings.values) {
    const LimitName* const limit = FindLimitName(name);
    if (limit == nullptr || value.number == 0) continue;
    const std::string_view pattern = std::string_view(name).substr(limit->name_prefix.size());
    if (CheckPattern(pattern).ok()) by_pattern[pattern].*(limit->limit) = value.number;
  }
  std::vector<QuotaRule> rules;
  rules.reserve(by_pattern.size());
  for (const auto& [pattern, limits] : by_pattern)
    rules.push_back({.pattern = std::string(pattern), .bytes = limits.bytes, .keys = limits.keys});
  return rules;
}

Settings ChangeOf(const QuotaRule& rule) {
  Settings change;
  for (const auto& [name_prefix, limit] : kLimitNames) {
    if (rule.*limit != 0)
      change.Set(std::string(name_prefix) + rule.pattern, {.number = rule.*limit, .is_by_command = true});
  }
  return change;
}

Settings DeletionOf(std::string_view pattern) {
  Settings change;
  for (const LimitName& limit : kLimitNames)
    change.Set(std::string(limit.name_prefix).append(pattern), {.is_by_command = true});
  return change;
}

void DropDeletedQuotaRules(Settings& settings) {
  std::erase_if(settings.values, [](const auto& entry) {
    return entry.second.number == 0 && FindLimitName(entry.first) != nullptr;
  });
}

Settings WithoutQuotaRules(Settings settings) {
  std::erase_if(settings.values, [](const auto& entry) { return FindLimitName(entry.first) != nullptr; });
  return settings;
}

}  // namespace kvorum::settings
