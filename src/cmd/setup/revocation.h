#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/setup/certificates.h"
#include "cmd/setup/folder.h"

namespace kvorum::setup {

/// Returns the stem of the client, machine or root that has this name, and has had a certificate. The name
/// may also be a stem. Errors: InvalidArgument for an unknown or ambiguous name.
absl::StatusOr<std::string> FindStem(const Folder& folder, const std::string& name);

/// Adds every certificate of the stems to crl.pem, which is created if necessary. Then deletes their present
/// certificates and keys, so that no renewal certifies a stolen key again.
absl::Status Revoke(const Folder& folder, const Ca& ca, const std::vector<std::string>& stems);

}  // namespace kvorum::setup
