#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "net/http/tls/issuer.h"

namespace kvorum::cli {

using http::PemPair;

/// Creates a self-signed CA for `key`, or for a new key if `key` is empty.
absl::StatusOr<PemPair> CreateCa(const std::string& common_name, int days, const std::string& key = "");

/// Issues a certificate for `key`, or for a new key if `key` is empty. `hosts` are DNS names and IP
/// addresses. The certificate authenticates a client, and with hosts also a server. Errors: InvalidArgument
/// if `ca` is unreadable, or if its key does not match its certificate.
absl::StatusOr<PemPair> IssueLeaf(const PemPair& ca, const std::string& common_name,
                                  const std::vector<std::string>& hosts, int days,
                                  const std::string& key = "");

/// A password or secret: this many random bytes, in hexadecimal.
absl::StatusOr<std::string> GenerateSecret(size_t bytes);

/// The certificates of a PEM bundle, in order. Each ends with one newline.
std::vector<std::string> SplitPemBundle(std::string_view bundle);

}  // namespace kvorum::cli
