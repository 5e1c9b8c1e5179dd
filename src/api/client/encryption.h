#pragma once

#include <span>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"

namespace kvorum::client {

inline bool IsPlainUrl(const std::string& endpoint) {
  return absl::StartsWithIgnoreCase(endpoint, "http://");
}

/// For a client with TLS options, which an http:// endpoint would bypass. Errors: InvalidArgument.
inline absl::Status CheckAllUseTls(std::span<const std::string> endpoints) {
  for (const std::string& endpoint : endpoints) {
    if (!IsPlainUrl(endpoint)) continue;
    return absl::InvalidArgumentError("a TLS option is set, but " + endpoint +
                                      " is not encrypted: write https://, or remove the TLS options");
  }
  return absl::OkStatus();
}

}  // namespace kvorum::client
