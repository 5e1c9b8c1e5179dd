#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "base/memory_budget.h"
#include "store/apply/state.h"

namespace kvorum::member {

/// Checks, before the v2 request in `entry` is proposed, that the v2 keys would stay within the quota and the
/// memory budget. A request that does not make them larger always passes. Thread-safe.
/// Errors: FailedPrecondition, with the limit and the remedy.
absl::Status CheckV2Space(apply::State& state, const MemoryBudget& budget, std::string_view entry);

}  // namespace kvorum::member
