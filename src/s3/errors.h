#pragma once

#include <string>

#include "absl/status/status.h"
#include "s3/https.h"

namespace kvorum::s3 {

/// What an answer means, by the service's own code, and by its status only where that has none. Errors:
/// NotFound for an object alone, Unavailable where another try may help, PermissionDenied where other keys
/// may, and else FailedPrecondition.
absl::Status Judge(const Request& request, const Response& response);

/// The region in which the server says that the bucket is; empty if it names none.
std::string RegionIn(const Response& response);

}  // namespace kvorum::s3
