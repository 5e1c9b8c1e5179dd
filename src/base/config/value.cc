#include <charconv>
#include <limits>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/config/flag_table.h"
#include "base/config/go_text.h"
#include "base/config/quantities.h"
#include "base/status.h"

namespace kvorum::config {
namespace {

absl::Status NumberStatus(NumberError error) {
  return absl::InvalidArgumentError(error == NumberError::kRange ? "value out of range" : "parse error");
}

/// "8GiB" or "1.5 MB" in digits. Any other text stays as it is.
std::string InBytes(std::string_view text) {
  const std::optional<int64_t> bytes = ParseSize(text);
  return bytes ? fmt::to_string(*bytes) : std::string(text);
}

absl::StatusOr<Value> ParseNumber(Kind kind, std::string_view text) {
  if (kind == Kind::kInt) {
    int64_t value = 0;
    const NumberError error = ParseInt(text, &value);
    if (error != NumberError::kNone) return NumberStatus(error);
    return Value(value);
  }
  uint64_t value = 0;
  const NumberError error = ParseUint(text, kind == Kind::kUint ? UINT64_MAX : UINT32_MAX, &value);
  if (error != NumberError::kNone) return NumberStatus(error);
  return Value(value);
}

std::vector<std::string> SortedItems(std::string_view text) {
  if (text.empty()) return {};
  const std::set<std::string> parts = absl::StrSplit(std::string(text), ',');
  return {parts.begin(), parts.end()};
}

absl::StatusOr<Value> ParseOrigins(std::string_view text) {
  if (text.empty()) return Value(std::vector<std::string>{});
  if (text == "*") return Value(std::vector<std::string>{"*"});
  std::vector<std::string> origins = SortedItems(text);
  for (std::string& origin : origins) {
    // Browsers leave out a default port.
    const absl::StatusOr<Url> url = ParseUrl(origin);
    const absl::StatusOr<Url> with_port = ParseUrl(origin + (origin.starts_with("https:") ? ":443" : ":80"));
    if (!url.ok() && !with_port.ok()) return url.status();
    origin = (url.ok() ? url : with_port)->Text();
  }
  return Value(std::move(origins));
}

absl::StatusOr<Value> ParseGates(std::string_view text) {
  Gates given;
  while (!text.empty()) {
    const size_t comma = text.find(',');
    std::string_view part = text.substr(0, comma);
    text.remove_prefix(comma == std::string_view::npos ? text.size() : comma + 1);
    while (part.starts_with(' ')) part.remove_prefix(1);
    if (part.empty()) continue;
    const size_t equals = part.find('=');
    const std::string name(part.substr(0, equals));
    if (equals == std::string_view::npos) {
      return absl::InvalidArgumentError(fmt::format("missing bool value for {}", name));
    }
    const std::string_view word = part.substr(equals + 1);
    const std::optional<bool> value = ParseBool(word);
    if (!value.has_value()) {
      return absl::InvalidArgumentError(fmt::format("invalid value of {}={}: not true or false", name, word));
    }
    if (!DefaultGates().contains(name)) {
      return absl::InvalidArgumentError(fmt::format("unrecognized feature gate: {}", name));
    }
    given[name] = *value;
  }
  Gates gates;
  for (std::string_view group : {"AllAlpha", "AllBeta"}) {
    const auto all = given.find(std::string(group));
    if (all == given.end()) continue;
    for (const auto& [name, usual] : DefaultGates()) {
      if (StageOfGate(name) == StageOfGate(group)) gates[name] = all->second;
    }
  }
  for (const auto& [name, value] : given) gates[name] = value;
  return Value(std::move(gates));
}

bool IsChoice(const Flag& flag, std::string_view text) {
  std::string_view rest = flag.choices;
  while (true) {
    const size_t bar = rest.find('|');
    if (rest.substr(0, bar) == text) return true;
    if (bar == std::string_view::npos) return false;
    rest.remove_prefix(bar + 1);
  }
}

}  // namespace

absl::StatusOr<Value> ParseValue(const Flag& flag, std::string_view text) {
  const bool any_bytes = flag.kind == Kind::kPath || flag.kind == Kind::kPaths;
  if (!any_bytes) KVORUM_RETURN_IF_ERROR(CheckUtf8(text));
  switch (flag.kind) {
    case Kind::kPath:
      return Value(std::string(text));
    case Kind::kString:
      if (!flag.replaced_by.empty()) return ParseValue(*FindFlag(flag.replaced_by), text);
      if (!flag.choices.empty() && !IsChoice(flag, text)) {
        return absl::InvalidArgumentError(fmt::format("invalid value {}", Quoted(text)));
      }
      return Value(std::string(text));
    case Kind::kBool: {
      const std::optional<bool> value = ParseBool(text);
      if (!value.has_value()) return NumberStatus(NumberError::kSyntax);
      return Value(*value);
    }
    case Kind::kUint:
    case Kind::kUint32:
    case Kind::kInt: {
      absl::StatusOr<Value> number = ParseNumber(flag.kind, flag.IsSize() ? InBytes(text) : text);
      if (!number.ok() && flag.help.find("milliseconds") != std::string_view::npos && ParseDuration(text))
        return absl::InvalidArgumentError("parse error (give a number of milliseconds, without a unit)");
      if (number.ok() || !flag.IsSize() || text.find_last_of("kKmMgGtT%") == std::string_view::npos)
        return number;
      return absl::InvalidArgumentError(std::string(number.status().message()) +
                                        " (give bytes, or a unit such as MB, MiB, GB or GiB)");
    }
    case Kind::kDuration: {
      const std::optional<Duration> value = ParseDuration(text);
      if (!value.has_value()) return NumberStatus(NumberError::kSyntax);
      return Value(*value);
    }
    case Kind::kOptionalUrls:
      if (text.empty()) return Value(std::vector<Url>{});
      [[fallthrough]];
    case Kind::kUrls: {
      absl::StatusOr<std::vector<Url>> urls = ParseUrls(text);
      if (urls.ok()) return Value(*std::move(urls));
      return absl::InvalidArgumentError(std::string(urls.status().message()) + UrlAdvice(text));
    }
    case Kind::kOrigins:
      return ParseOrigins(text);
    case Kind::kList:
    case Kind::kPaths:
      return Value(SortedItems(text));
    case Kind::kGates:
      return ParseGates(text);
    case Kind::kIgnored:
      return Value(std::string(text));
  }
  KVORUM_CHECK(false, "flag {} has no kind", flag.name);
}

void Assign(const Flag& flag, Value value, Config* config) {
  std::visit(
      [&](auto target) {
        if constexpr (!std::is_same_v<decltype(target), std::monostate>) {
          using Member = std::remove_reference_t<decltype(config->*target)>;
          if constexpr (std::is_same_v<Member, Gates>) {
            config->*target = DefaultGates();
            for (const auto& [gate, on] : std::get<Gates>(value)) (config->*target)[gate] = on;
          } else {
            config->*target = std::get<Member>(std::move(value));
          }
        }
      },
      flag.target);
}

}  // namespace kvorum::config
