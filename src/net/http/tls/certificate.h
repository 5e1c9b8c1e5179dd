#pragma once

#include <openssl/x509.h>

#include <string>
#include <string_view>

#include "net/http/io/byte_stream.h"

namespace kvorum::http {

// Reads certificates as Go's crypto/x509 does.

/// Returns the certificate's names, or an empty peer if `certificate` is null.
TlsPeer PeerOf(const X509* certificate);

/// Whether `names` cover `host`, which is a DNS name or an address. The common name is ignored. "*" matches
/// exactly the first label.
bool IsFor(const TlsPeer& names, const std::string& host);
/// The error message for a certificate that does not cover `host`.
std::string WrongNameText(const X509* certificate, const std::string& host);

/// Returns why the key cannot be used for TLS, or an empty string for a usable key.
std::string KeyError(const X509* certificate);
/// "ML-DSA-65"; empty for any other algorithm of a key or a signature.
std::string_view MlDsaNameOf(const ASN1_OBJECT* algorithm);

/// The bytes of a serial number, without its sign.
std::string SerialOf(const ASN1_INTEGER* number);

/// The SHA-256 of the certificate's public key.
std::string KeyDigestOf(const X509* certificate);

/// The bytes of an address, 4 or 16; empty for a name.
std::string AddressBytes(const std::string& host);
/// The inverse of AddressBytes: "10.0.0.1", also for an IPv4-mapped address.
std::string AddressText(std::string_view bytes);

}  // namespace kvorum::http
