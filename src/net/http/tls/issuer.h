#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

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
};

/// Creates a key and a certificate that is signed by `ca`, or self-signed if `ca` is null. Errors:
/// InvalidArgument if `ca` is unreadable, or if the CA's key does not match; otherwise Internal.
absl::StatusOr<PemPair> IssueCertificate(const CertificateTemplate& wanted, const PemPair* ca = nullptr);

}  // namespace kvorum::http
