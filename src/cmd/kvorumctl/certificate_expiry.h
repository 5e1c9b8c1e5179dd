#pragma once

#include <chrono>
#include <string>

#include "net/http/tls/expiry.h"

namespace kvorum::ctl {

/// The earliest expiry in the certificate chain of the server at "https://host:port". Returns nullopt for
/// other URLs, or if no certificate arrives in time.
http::ExpiryTime ServerCertificateExpiry(const std::string& url);

/// Negative if `end` has passed.
inline std::chrono::seconds TimeUntil(std::chrono::sys_seconds end) {
  return end - std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

}  // namespace kvorum::ctl
