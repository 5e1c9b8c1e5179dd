#include "api/v2/form.h"

#include <algorithm>
#include <optional>
#include <set>

#include "base/percent.h"
#include "base/text.h"
#include "net/http/text.h"

namespace kvorum::api_v2 {
namespace {

// Media types (RFC 2045, section 5.1). Each function removes what it has recognized from `text`.

std::string_view TakeToken(std::string_view& text) {
  constexpr std::string_view kSpecials = "()<>@,;:\\\"/[]?=";
  size_t size = 0;
  while (size < text.size() && text[size] > ' ' && text[size] < 0x7f &&
         kSpecials.find(text[size]) == std::string_view::npos)
    ++size;
  const std::string_view token = text.substr(0, size);
  text.remove_prefix(size);
  return token;
}

/// Also removes the whitespace around the separator.
bool TakeSeparator(std::string_view& text, char separator) {
  text = StripWhitespace(text);
  if (!text.starts_with(separator)) return false;
  text = StripWhitespace(text.substr(1));
  return true;
}

/// A token or a quoted string.
bool TakeValue(std::string_view& text) {
  if (!text.starts_with('"')) return !TakeToken(text).empty();
  size_t end = 1;
  while (end < text.size() && text[end] != '"') end += text[end] == '\\' ? 2 : 1;
  if (end >= text.size()) return false;
  text.remove_prefix(end + 1);
  return true;
}

bool IsWellFormedMediaType(std::string_view text) {
  if (TakeToken(text).empty() || (http::ConsumePrefix(&text, "/") && TakeToken(text).empty())) return false;
  std::set<std::string> names;
  while (TakeSeparator(text, ';') && !text.empty()) {
    const std::string name = http::LowerCase(TakeToken(text));
    if (name.empty() || !TakeSeparator(text, '=') || !TakeValue(text) || !names.insert(name).second)
      return false;
  }
  return text.empty();
}

}  // namespace

std::string ParseForm(std::span<char> text,
                      absl::FunctionRef<void(std::string_view name, std::string_view value)> field) {
  std::string error;
  for (std::span<char> rest = text; !rest.empty();) {
    const std::string_view left(rest.data(), rest.size());
    const size_t end = std::min(left.find('&'), left.size());
    const std::string_view pair = left.substr(0, end);
    const size_t equals = std::min(pair.find('='), pair.size());
    const std::span<char> name_text = rest.first(equals);
    const std::span<char> value_text = rest.first(end).subspan(std::min(equals + 1, end));
    rest = rest.subspan(std::min(end + 1, rest.size()));
    if (pair.find(';') != std::string_view::npos) {
      error = "malformed field: write a semicolon as %3B";
      continue;
    }
    if (pair.empty()) continue;
    const std::optional<std::string_view> name = PercentDecodeInPlace(name_text, Plus::kSpace);
    const std::optional<std::string_view> value = PercentDecodeInPlace(value_text, Plus::kSpace);
    if (name && value) {
      field(*name, *value);
    } else {
      error = "malformed percent escape";
    }
  }
  return error;
}

MediaType ParseMediaType(std::string_view text) {
  return {.type = http::LowerCase(StripWhitespace(text.substr(0, text.find(';')))),
          .error = IsWellFormedMediaType(StripWhitespace(text)) ? "" : "malformed Content-Type"};
}

}  // namespace kvorum::api_v2
