#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/setup/folder.h"
#include "net/http/tls/issuer.h"

namespace kvorum::setup {

inline constexpr std::chrono::days kCertificateLifetime(365);

/// The folder's CA. During a rotation, ca.pem has several certificates, and ca.key selects the signer.
struct Ca {
  http::PemPair signer{};
  std::string trusted{};  ///< all certificates of ca.pem, and nothing else that the file may contain
  std::chrono::sys_seconds expiry{};
};

/// Creates the CA, unless the folder has ca.pem. An existing ca.key is used.
absl::Status CreateCaIfMissing(const Folder& folder);

/// Errors: FailedPrecondition if the CA cannot sign, or has expired.
absl::StatusOr<Ca> LoadCa(const Folder& folder);

/// Issues a trial certificate for `hosts`, or for a client if there are none, and verifies it as the members
/// and their clients will. A CA may be limited to other names or purposes. Errors: FailedPrecondition.
absl::Status CheckCanIssue(const Folder& folder, const Ca& ca, const std::vector<std::string>& hosts);

/// Writes STEM.pem, and returns the pair. A renewal keeps STEM.key, so that only one file changes, and no
/// reader sees a mismatch. Another signer means a new key, because a CA is also rotated after a theft.
absl::StatusOr<http::PemPair> Issue(const Folder& folder, const Ca& ca, const std::string& stem,
                                    const std::string& common_name, const std::vector<std::string>& hosts);

/// Copies STEM.pem, if that exists, into the folder of issued certificates. Issue records each certificate,
/// but earlier releases did not.
absl::Status RecordPresentCertificate(const Folder& folder, const std::string& stem);

std::chrono::sys_seconds Now();
/// "2027-01-31", in UTC.
std::string DateOf(std::chrono::sys_seconds time);

}  // namespace kvorum::setup
