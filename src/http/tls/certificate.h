#pragma once

#include <openssl/x509.h>

#include <string>
#include <string_view>

#include "http/io/byte_stream.h"

namespace kvorum::http {

// What stands in a certificate, read as Go's crypto/x509 reads it.

/// Whom it names. Null: nobody.
TlsPeer PeerOf(const X509* certificate);

/// Whether a certificate with these names is one of `host`, a name or an address. Its common name does not
/// count; "*" stands for one whole label, the first.
bool IsFor(const TlsPeer& names, const std::string& host);
/// Why it is none.
std::string WrongNameText(const X509* certificate, const std::string& host);

/// Why nobody can talk TLS with this key, of a certificate or by itself. Empty: it is good.
std::string KeyObjection(const EVP_PKEY* key);

/// The bytes of a serial number, without its sign.
std::string SerialOf(const ASN1_INTEGER* number);

/// The bytes of an address, 4 or 16; empty for a name.
std::string AddressBytes(const std::string& host);
/// The other way round: "10.0.0.1", also for an IPv4 address in an IPv6 one.
std::string AddressText(std::string_view bytes);

}  // namespace kvorum::http
