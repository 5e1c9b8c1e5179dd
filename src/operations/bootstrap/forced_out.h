#pragma once

#include <optional>

#include "operations/bootstrap/rivals.h"
#include "operations/bootstrap/start_context.h"

namespace kvorum::bootstrap {

// The check that no forced start has removed this member (recovery/forced_start.h). Both functions are pure.

/// The members that an ordinary start asks. Empty if no forced start could be recognized.
Addresses FellowMembers(const LocalState& local, const Flags& flags);

/// Returns nothing if the start may go on.
std::optional<Plan> YieldToForcedStart(StartContext& start);

}  // namespace kvorum::bootstrap
