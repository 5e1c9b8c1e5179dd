#pragma once

#include <cstdint>

#include "node/health/cluster_health.h"

namespace kvorum::health {

/// Why a change of the membership could leave the cluster without a quorum (docs/internals/etcd/apply.md,
/// "Checks before a change").
enum class Risk : uint8_t { kNone, kTooFewStarted, kTooFewConnected };

Risk RiskOfAdding(const ClusterHealth& health, cluster::Role role);
Risk RiskOfRemoving(const ClusterHealth& health, MemberId id);
Risk RiskOfPromoting(const ClusterHealth& health, MemberId id);

// The numbers of voters on which the three checks above are based.
size_t StartedVoters(const ClusterHealth& health);
size_t ConnectedVoters(const ClusterHealth& health);

/// Whether the voters that had the leader's whole log within `time` would be a quorum after `voter` is
/// removed or demoted.
bool KeepsQuorumWithout(const ClusterHealth& health, MemberId voter, std::chrono::nanoseconds time);
/// Whether those voters would be a quorum after one voter is added, without counting the new voter. Always
/// true for a single voter, which has no other way to grow.
bool KeepsQuorumWithOneMore(const ClusterHealth& health, std::chrono::nanoseconds time);
/// A value for `time` that adds no limit beyond that of Progress::confirms.
inline constexpr std::chrono::nanoseconds kAnyLag = std::chrono::nanoseconds::max();

/// The standby to promote before `voter` is removed, so that the cluster is never a voter short.
std::optional<MemberId> StandInFor(const ClusterHealth& health, MemberId voter);

}  // namespace kvorum::health
