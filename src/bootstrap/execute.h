#pragma once

#include "bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

Place PlaceIn(const IdentityRecord& record);

/// Carries out a plan that ends with a running member, as far as that goes without the database.
absl::Status OpenLog(const Options& options, const Plan& plan, Prepared& prepared);

}  // namespace kvorum::bootstrap
