#include "base/url_parts.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "base/url_password.h"
#include "fmt/format.h"

namespace kvorum {

absl::Status InvalidUrl(std::string_view url, std::string_view cause) {
  return absl::InvalidArgumentError(fmt::format("invalid URL \"{}\": {}", WithoutPassword(url), cause));
}

absl::StatusOr<UrlParts> SplitUrl(std::string_view url) {
  constexpr size_t kNone = std::string_view::npos;
  if (std::ranges::any_of(url, absl::ascii_iscntrl))
    return absl::InvalidArgumentError("a URL must not contain control characters");
  UrlParts parts;
  const size_t colon = url.find(":/");
  if (colon != kNone) parts.scheme = absl::AsciiStrToLower(std::string(url.substr(0, colon)));
  if (parts.scheme != "http" && parts.scheme != "https" && parts.scheme != "unix" &&
      parts.scheme != "unixs") {
    return absl::InvalidArgumentError(
        fmt::format("URL scheme must be http, https, unix, or unixs: {}", WithoutPassword(url)));
  }
  // "unix:/path" has no authority.
  parts.location = url.substr(colon + (url.substr(colon).starts_with("://") ? 3 : 1));
  parts.authority = parts.location.substr(0, parts.location.find_first_of("/?#"));
  parts.target = parts.location.substr(parts.authority.size());
  const size_t at = parts.authority.rfind('@');
  parts.has_user = at != kNone;
  if (parts.has_user) parts.authority.remove_prefix(at + 1);

  const bool has_brackets = parts.authority.starts_with('[');
  const size_t end = parts.authority.find(has_brackets ? ']' : ':');
  parts.host = has_brackets ? parts.authority.substr(1, end - 1) : parts.authority.substr(0, end);
  if ((has_brackets && end == kNone) || parts.host.find_first_of(" {}|\\^`") != kNone)
    return InvalidUrl(url, "the host is malformed");
  const std::string_view rest = parts.authority.substr(parts.host.size() + (has_brackets ? 2 : 0));
  if (rest.empty()) return parts;
  parts.port = rest.substr(1);
  if (rest[0] != ':' || !std::ranges::all_of(parts.port, absl::ascii_isdigit))
    return InvalidUrl(url, "the port is not a number");
  return parts;
}

}  // namespace kvorum
