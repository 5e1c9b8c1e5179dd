#pragma once

#include <openssl/ssl.h>

#include <chrono>
#include <optional>

#include "net/http/tls/tls.h"

namespace kvorum::http {

struct Validity {
  /// Seconds since 1970. Certificates may end in the year 9999, which nanoseconds do not reach.
  std::chrono::sys_seconds end;
  std::chrono::seconds lifetime{0};
  auto operator<=>(const Validity&) const = default;
};
using ExpiryTime = std::optional<Validity>;

/// The earliest expiry in each group of certificates, or nullopt for an empty group.
struct Expiry {
  ExpiryTime certificate;  ///< the context's own certificate and chain
  ExpiryTime authority;    ///< the CAs of `trusted_ca_file`; among equal names, the latest expiry counts
  ExpiryTime issuer;       ///< the latest among those CAs that have signed the context's own chain
};

/// Reloads changed files, so that the result applies to the next connection.
Expiry ExpiryOf(const TlsContext& context);
/// Whether the context keeps using earlier files, because the present ones cannot be loaded.
bool HasRejectedFiles(const TlsContext& context);

ExpiryTime Earlier(ExpiryTime a, ExpiryTime b);
/// Either may be null.
ExpiryTime ExpiryOfChain(const X509* first, const STACK_OF(X509) * others);
/// REQUIRES: no connection uses the context yet
ExpiryTime ExpiryOfCas(const SSL_CTX* context);
/// See Expiry::issuer. `chain` may be null. REQUIRES: no connection uses the context yet
ExpiryTime ExpiryOfIssuer(const SSL_CTX* context, const STACK_OF(X509) * chain);

}  // namespace kvorum::http
