#pragma once

#include <cstdint>
#include <optional>

#include "node/health/cluster_health.h"
#include "node/health/problem.h"

namespace kvorum::health {

enum class SlowCause : uint8_t { kCpu, kDisk, kNetwork, kOverload, kLargeRequests };

/// Why the requests to `member` are slow. Null unless slow requests have lasted for a while.
std::optional<SlowCause> FindSlowCause(const ClusterHealth& health, const MemberHealth& member);
/// The same as a problem.
std::optional<Problem> FindSlowRequests(const ClusterHealth& health, const MemberHealth& member);

}  // namespace kvorum::health
