#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "node/health/cluster_health.h"
#include "node/member/member_versions.h"
#include "store/apply/control_entry.h"
#include "store/cluster/version.h"

namespace kvorum::maintenance {

// The leader's policies for the cluster. Each policy is a pure function, and returns nullopt if there is
// nothing to do.

struct VersionChange {
  cluster::Version to;
  member::MembershipForm form = member::MembershipForm::kCurrent;
};
/// The cluster version is that of the oldest member, and decreases only in a downgrade
/// (docs/internals/etcd/apply.md, "Cluster version"). Before setting the initial version, the leader waits up
/// to `timeout` for the members to respond. Errors: FailedPrecondition for a downgrade that is not possible.
absl::StatusOr<std::optional<VersionChange>> DecideVersion(const health::ClusterHealth& health,
                                                           std::chrono::nanoseconds timeout);

/// Returns the downgrade target once all members run that version.
std::optional<cluster::Version> DecideDowngradeEnd(const health::ClusterHealth& health);

/// Returns the capabilities that all members support, unless they are all enabled already. Disabling needs no
/// decision: a capability ends with the log entry that publishes a member without it.
std::optional<apply::AbilitySwitch> DecideCapabilities(const health::ClusterHealth& health);

/// Returns the history ID to write to the Raft log, unless the log and all members have it. A cluster without
/// an ID gets `unused_id`, but only when no member can have an ID that the leader does not know.
/// REQUIRES: the leader has applied an entry of its term, and so every ID that an earlier leader has
/// committed
std::optional<identity::HistoryId> DecideHistory(const health::ClusterHealth& health,
                                                 const identity::HistoryId& replicated, uint64_t unused_id);

/// Chooses the next leader when this member stops. Prefers healthy voters, then the highest leader priority,
/// then the longest connection.
std::optional<MemberId> DecideSuccessor(const health::ClusterHealth& health);

/// Chooses a replacement for this member, a stalled leader: a voter that has recently been clearly faster.
/// Returns nullopt if all voters are slow, or if no quorum could elect the replacement.
std::optional<MemberId> DecideStalledLeaderSuccessor(const health::ClusterHealth& health,
                                                     std::chrono::nanoseconds election_timeout);
/// Whether the leader should step down, because a quorum of responsive followers receives its heartbeats but
/// none of its entries.
bool ShouldResign(const health::ClusterHealth& health, std::chrono::nanoseconds election_timeout);

/// Returns an alarm that was raised by a member that has since been removed.
std::optional<health::Alarm> DecideDisarm(const health::ClusterHealth& health);

}  // namespace kvorum::maintenance
