#pragma once

#include <chrono>
#include <string>

#include "http/tls/expiry.h"

namespace kvorum::ctl {

/// When the first certificate of the chain ends that the server at "https://host:port" shows; nothing for
/// other URLs, or where it shows none in time.
http::ExpiryTime ServerCertificateEnd(const std::string& url);

/// Negative if it is over.
inline std::chrono::seconds TimeUntil(std::chrono::sys_seconds end) {
  return end - std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

}  // namespace kvorum::ctl
