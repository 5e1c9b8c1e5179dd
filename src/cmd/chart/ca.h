#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "net/http/tls/issuer.h"

namespace kvorum::chart {

using http::PemPair;

/// Creates a self-signed CA with a new key.
absl::StatusOr<PemPair> CreateCa(const std::string& common_name, int days);

/// Issues a certificate with a new key, for server and client authentication. `hosts` are DNS names and IP
/// addresses. Errors: InvalidArgument if `ca` is unreadable, or if its key does not match its certificate.
absl::StatusOr<PemPair> IssueLeaf(const PemPair& ca, const std::string& common_name,
                                  const std::vector<std::string>& hosts, int days);

/// The certificates of a PEM bundle, in order. Each ends with one newline.
std::vector<std::string> SplitPemBundle(std::string_view bundle);

}  // namespace kvorum::chart
