#pragma once

#include <openssl/x509.h>

#include <string>

namespace kvorum::http {

/// Why a certificate is refused.
struct Refusal {
  int error = X509_V_OK;  ///< selects the TLS alert; X509_V_OK means accepted
  std::string why;        ///< in the words of Go's crypto/x509
};

enum class CertificateOf { kClient, kServer };

/// Verifies the certificate of `context` by the rules of Go's crypto/x509, which etcd and etcd's clients use.
/// Unlike in OpenSSL, the key decides between CAs with the same name, every path to a trusted CA is tried,
/// only extendedKeyUsage restricts the purpose, and any trusted certificate ends the chain.
///
/// Unless `host` is empty, the certificate must cover that name or address. Stores the verified chain in
/// `context`.
Refusal VerifyCertificate(X509_STORE_CTX* context, CertificateOf side, const std::string& host);

}  // namespace kvorum::http
