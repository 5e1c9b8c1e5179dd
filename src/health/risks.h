#pragma once

#include <cstdint>

#include "health/cluster_health.h"

namespace kvorum::health {

/// Why a change of the membership could leave the cluster without a quorum (docs/reference/apply.md, "Checks
/// before a change").
enum class Risk : uint8_t { kNone, kTooFewStarted, kTooFewConnected };

Risk RiskOfAdding(const ClusterHealth& health, cluster::Role role);
Risk RiskOfRemoving(const ClusterHealth& health, MemberId id);
Risk RiskOfPromoting(const ClusterHealth& health, MemberId id);

// The voters that these count.
size_t StartedVoters(const ClusterHealth& health);
size_t ConnectedVoters(const ClusterHealth& health);

}  // namespace kvorum::health
