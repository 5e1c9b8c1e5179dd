#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::auth {

struct BasicCredentials {
  std::string user;
  std::string password;
};

/// Parses an Authorization header as Go does: a case-insensitive scheme, then "name:password" in padded
/// base64.
std::optional<BasicCredentials> ParseBasicCredentials(std::string_view header);

}  // namespace kvorum::auth
