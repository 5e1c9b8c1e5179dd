#pragma once

#include <openssl/x509.h>

#include <string>

namespace kvorum::http {

/// Why a certificate is refused.
struct Refusal {
  int error = X509_V_OK;  ///< OpenSSL's number, which chooses the alert; X509_V_OK: it is taken
  std::string why;        ///< in the words of Go's crypto/x509
};

enum class CertificateOf { kClient, kServer };

/// Whether an authority vouches for the certificate that `context` was made for, by the rules of Go's
/// crypto/x509, which are etcd's and its clients'. They differ from OpenSSL's own: of two authorities with
/// one name the key decides, every way to a trusted one is tried, extendedKeyUsage alone says what a
/// certificate is good for, and whatever is trusted is an end of the chain.
///
/// `host`: a name or an address that it must have; empty: any. The chain that was found is left in `context`.
Refusal VerifyCertificate(X509_STORE_CTX* context, CertificateOf side, const std::string& host);

}  // namespace kvorum::http
