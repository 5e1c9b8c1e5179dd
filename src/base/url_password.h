#pragma once

#include <string>
#include <string_view>

namespace kvorum {

/// Replaces the password of "[SCHEME://]USER:PASSWORD@REST" with "***". The password may contain slashes, as
/// the secret keys of S3 do. Any other text is returned unchanged.
inline std::string WithoutPassword(std::string_view url) {
  const size_t scheme = url.find("://");
  const size_t colon = url.find_first_of(":/", scheme == std::string_view::npos ? 0 : scheme + 3);
  const size_t at = url.rfind('@');
  if (at == std::string_view::npos || colon > at || url[colon] != ':') return std::string(url);
  return std::string(url.substr(0, colon)) + ":***" + std::string(url.substr(at));
}

/// Whether the location of an archive is a URL with a password. That would be sent and logged as a part of
/// the bucket's name.
inline bool HasUrlPassword(std::string_view location) {
  return location.contains("://") && WithoutPassword(location) != location;
}
inline constexpr std::string_view kUrlPasswordError =
    "the URL of an archive must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";

}  // namespace kvorum
