#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "net/http/tls/files.h"

namespace kvorum::http {

/// A certificate and its private key, both in PEM.
struct PemPair {
  std::string certificate{};
  std::string key{};
};

struct CertificateTemplate {
  enum class KeyType : uint8_t { kRsa2048, kEcdsaP256 };

  KeyType key_type = KeyType::kRsa2048;
  std::string subject_field = "CN";
  std::string subject{};
  std::chrono::seconds backdate{};  ///< how long before now the certificate becomes valid
  int days = 0;                     ///< from now until the certificate expires
  /// OpenSSL's ID of each extension, and the value in the syntax of openssl.cnf.
  std::vector<std::pair<int, std::string>> extensions{};
  std::vector<std::string> hosts{};  ///< the subject alternative names: DNS names and IP addresses
  std::string key{};                 ///< the private key in PEM; empty: a new key of `key_type`
};

/// Creates a certificate that is signed by `ca`, or self-signed if `ca` is null. Errors:
/// InvalidArgument if `ca` is unreadable, or if the CA's key does not match; otherwise Internal.
absl::StatusOr<PemPair> IssueCertificate(const CertificateTemplate& wanted, const PemPair* ca = nullptr);

/// Returns `earlier`, a sequence of CRLs that may be empty, in PEM and with `revoked` added. The CRLs under
/// the name of `ca` become one, which `ca` signs, and which is valid as long as `ca`. Errors: Internal.
absl::StatusOr<std::string> IssueRevocationLists(const PemPair& ca, const std::vector<CrlPtr>& earlier,
                                                 const std::vector<X509Ptr>& revoked);

/// The first certificate or unencrypted private key of a PEM text, or null.
X509Ptr CertificateFromPem(const std::string& pem);
KeyPtr KeyFromPem(const std::string& pem);

}  // namespace kvorum::http
