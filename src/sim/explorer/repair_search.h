#pragma once

#include "sim/explorer/scenarios.h"
#include "sim/explorer/search.h"

namespace kvorum::explorer {

/// Visits every state of the RaftModel. In each, m1 loses its WAL, and attempts a repair with every set of
/// responding members. The repair must keep each committed entry, and must not wait in a working cluster.
Finding Explore(const RepairScenario& scenario);

}  // namespace kvorum::explorer
