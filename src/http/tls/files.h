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

// The files that a TLS context is made from. Errors are InvalidArgument, in Go's words, with the file's name
// and, where it is known, what is wrong with it. Blocks that cannot be read, and are passed over as in Go,
// leave a warning.

using X509Ptr = std::unique_ptr<X509, FreeWith<X509_free>>;
using CrlPtr = std::unique_ptr<X509_CRL, FreeWith<X509_CRL_free>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, FreeWith<EVP_PKEY_free>>;

struct CertificateAndKey {
  std::vector<X509Ptr> chain;  ///< not empty; the one of the key first
  KeyPtr key;                  ///< good for TLS
};

absl::StatusOr<CertificateAndKey> ReadCertificateAndKey(const std::string& cert_file,
                                                        const std::string& key_file, Logger& logger);
/// At least one.
absl::StatusOr<std::vector<X509Ptr>> ReadAuthorities(const std::string& path, Logger& logger);
/// At least one; PEM or DER.
absl::StatusOr<std::vector<CrlPtr>> ReadRevocationLists(const std::string& path, Logger& logger);

}  // namespace kvorum::http
