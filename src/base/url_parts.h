#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum {

/// The parts of "SCHEME://USER@HOST:PORT/PATH?QUERY". The views point into the URL, and are not decoded.
struct UrlParts {
  std::string scheme;         ///< http, https, unix or unixs
  std::string_view location;  ///< everything after the scheme and "://"
  bool has_user = false;
  std::string_view authority;  ///< HOST:PORT, as written
  std::string_view host;       ///< without brackets
  std::string_view port;       ///< digits; may be empty
  std::string_view target;     ///< everything after the authority

  bool IsSocket() const { return scheme.starts_with("unix"); }
};

/// Boost.URL 1.81 cannot replace this function: it rejects IPv6 zones, and socket paths with spaces.
/// Errors: InvalidArgument.
absl::StatusOr<UrlParts> SplitUrl(std::string_view url);

/// InvalidArgument, with the URL but without its password.
absl::Status InvalidUrl(std::string_view url, std::string_view cause);

}  // namespace kvorum
