#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::config {

/// --auth-token: "simple", "jwt,sign-method=RS256,priv-key=FILE,…", or empty for no tokens at all.
struct AuthToken {
  std::string type;
  std::map<std::string, std::string, std::less<>> options;
};
/// Errors: InvalidArgument.
absl::StatusOr<AuthToken> ParseAuthToken(std::string_view text);

}  // namespace kvorum::config
