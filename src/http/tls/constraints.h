#pragma once

#include <openssl/x509.h>

#include <string>
#include <vector>

namespace kvorum::http {

/// Which names the authorities of `chain` (the certificate first) may vouch for (RFC 5280 §4.2.1.10), by the
/// rules of Go's crypto/x509: of DNS names, addresses, e-mail addresses and the hosts of URIs. The first
/// objection; empty: none.
std::string ConstraintObjection(const std::vector<X509*>& chain);

/// Whether all of a certificate's constraints are of kinds that ConstraintObjection looks at.
bool KnowsConstraints(const X509* certificate);

/// Whether a certificate has a name that is none: an address of five bytes, text that is not ASCII.
bool HasMalformedNames(const X509* certificate);

}  // namespace kvorum::http
