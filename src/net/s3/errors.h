#pragma once

#include <string>

#include "absl/status/status.h"
#include "net/s3/https.h"

namespace kvorum::s3 {

/// Classifies a response by the service's error code, or else by the HTTP status. Errors: NotFound only for
/// an object, Unavailable if a retry may help, PermissionDenied if other keys may help, else
/// FailedPrecondition.
absl::Status StatusOfResponse(const Request& request, const Response& response);

/// The bucket's region according to the response; empty if not given.
std::string RegionIn(const Response& response);

}  // namespace kvorum::s3
