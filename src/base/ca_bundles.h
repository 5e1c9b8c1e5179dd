#pragma once

#include <array>

namespace kvorum {

/// Where Linux distributions keep their CAs. The static programs' libraries know only Debian's paths.
inline constexpr std::array kCaBundles = {"/etc/ssl/certs/ca-certificates.crt",
                                          "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/certs/ca-bundle.crt",
                                          "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"};

}  // namespace kvorum
