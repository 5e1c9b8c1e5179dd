#pragma once

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/free_with.h"
#include "base/log.h"

namespace kvorum::http {

// Reads the files of a TLS context. Errors are InvalidArgument with Go's message, the file name and, if
// known, the cause. Malformed PEM blocks are ignored as in Go, but with a warning.

using X509Ptr = std::unique_ptr<X509, FreeWith<X509_free>>;
using CrlPtr = std::unique_ptr<X509_CRL, FreeWith<X509_CRL_free>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, FreeWith<EVP_PKEY_free>>;

struct CertificateAndKey {
  std::vector<X509Ptr> chain;  ///< not empty; the leaf comes first
  KeyPtr key;                  ///< usable for TLS
};

absl::StatusOr<CertificateAndKey> ReadCertificateAndKey(const std::string& cert_file,
                                                        const std::string& key_file, Logger& logger);
/// Returns at least one certificate.
absl::StatusOr<std::vector<X509Ptr>> ReadCas(const std::string& path, Logger& logger);
/// Accepts PEM or DER. Returns at least one list. A file that can be read only in part is an error, because
/// the other part may revoke certificates.
absl::StatusOr<std::vector<CrlPtr>> ReadRevocationLists(const std::string& path);
/// The same for a file that was read already.
absl::StatusOr<std::vector<CrlPtr>> ParseRevocationLists(const std::string& content, const std::string& path);

}  // namespace kvorum::http
