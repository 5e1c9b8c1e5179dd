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

/// Whether the voters that have confirmed the log within `time` would be a quorum without this one.
bool KeepsQuorumWithout(const ClusterHealth& health, MemberId voter, std::chrono::nanoseconds time);
/// The same with one voter more, who is not counted on. A single voter has no other way to grow.
bool KeepsQuorumWithOneMore(const ClusterHealth& health, std::chrono::nanoseconds time);
inline constexpr std::chrono::nanoseconds kOfLate = std::chrono::nanoseconds::max();

/// The standby to be promoted before a voter is removed, so that the cluster never has one too few.
std::optional<MemberId> StandInFor(const ClusterHealth& health, MemberId voter);

}  // namespace kvorum::health
