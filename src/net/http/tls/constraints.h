#pragma once

#include <openssl/x509.h>

#include <string>
#include <vector>

namespace kvorum::http {

/// Checks the name constraints (RFC 5280 §4.2.1.10) of the CAs in `chain`, which starts with the leaf. As in
/// Go's crypto/x509, covers DNS names, IP addresses, e-mail addresses and URI hosts. Returns the first
/// violation, or an empty string.
std::string NameConstraintError(const std::vector<X509*>& chain);

/// Whether NameConstraintError supports all of the certificate's constraints.
bool SupportsConstraints(const X509* certificate);

/// Examples are a five-byte IP address and non-ASCII text.
bool HasMalformedNames(const X509* certificate);

}  // namespace kvorum::http
