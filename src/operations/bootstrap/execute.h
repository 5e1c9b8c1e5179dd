#pragma once

#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

Place PlaceIn(const IdentityRecord& record);

/// Carries out a plan that ends with a running member, up to the point where the database is needed.
absl::Status OpenLog(const Options& options, const Plan& plan, Prepared& prepared);

}  // namespace kvorum::bootstrap
