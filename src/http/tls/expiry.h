#pragma once

#include <openssl/ssl.h>

#include <chrono>
#include <optional>

#include "http/tls/tls.h"

namespace kvorum::http {

struct Validity {
  /// Seconds since 1970. Certificates may end in the year 9999, which nanoseconds do not reach.
  std::chrono::sys_seconds end;
  std::chrono::seconds lifetime;
  auto operator<=>(const Validity&) const = default;
};
using ExpiryTime = std::optional<Validity>;

/// When the first of some certificates expires. Nothing if there is none.
struct Expiry {
  ExpiryTime certificate;  ///< its own, with the chain
  ExpiryTime authority;    ///< those of `trusted_ca_file`; of several with one name, the last counts
};

/// Of what a connection would use now. Looks whether the files have changed.
Expiry ExpiryOf(const TlsContext& context);

ExpiryTime Earlier(ExpiryTime a, ExpiryTime b);
/// Either may be null.
ExpiryTime ExpiryOfChain(const X509* first, const STACK_OF(X509) * others);
/// REQUIRES: no connection uses the context yet
ExpiryTime ExpiryOfAuthorities(const SSL_CTX* context);

}  // namespace kvorum::http
