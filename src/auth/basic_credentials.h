#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::auth {

struct BasicCredentials {
  std::string user;
  std::string password;
};

/// Of an Authorization header, as Go reads it: the scheme in any case, padded base64, a colon after the name.
std::optional<BasicCredentials> ParseBasicCredentials(std::string_view header);

}  // namespace kvorum::auth
