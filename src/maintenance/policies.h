#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "apply/ability_requests.h"
#include "cluster/version.h"
#include "health/cluster_health.h"
#include "member/member_versions.h"

namespace kvorum::maintenance {

// What a leader should do about the cluster. Each policy is a pure function, and returns nothing if there is
// nothing to do.

struct VersionChange {
  cluster::Version to;
  member::MembershipForm form = member::MembershipForm::kCurrent;
};
/// The cluster's version is that of its oldest member, and falls only in a downgrade
/// (docs/reference/apply.md, "Cluster version"). For the first one, members have `patience` to answer.
/// Errors: FailedPrecondition for a downgrade that cannot be done.
absl::StatusOr<std::optional<VersionChange>> DecideVersion(const health::ClusterHealth& health,
                                                           std::chrono::nanoseconds patience);

/// The target of a downgrade that all members have reached.
std::optional<cluster::Version> DecideDowngradeEnd(const health::ClusterHealth& health);

/// The abilities that all members have, unless they are in use already. Switching one off needs no decision:
/// it ends with the entry that shows a member without it.
std::optional<apply::AbilitySwitch> DecideAbilities(const health::ClusterHealth& health);

/// Who should lead when this member stops: of the voters that are well, the one with the highest priority,
/// and then the one connected for longest.
std::optional<MemberId> DecideSuccessor(const health::ClusterHealth& health);

/// Who should lead instead of this member, which is stalled: a voter that has been clearly quicker of late.
/// If all are slow, or the others could not elect it, nobody.
std::optional<MemberId> DecideRelief(const health::ClusterHealth& health,
                                     std::chrono::nanoseconds election_timeout);
/// Whether the leader should resign, because the others hear it and are quick, yet get none of its entries.
bool ShouldResign(const health::ClusterHealth& health, std::chrono::nanoseconds election_timeout);

/// An alarm of a member that was removed.
std::optional<health::Alarm> DecideDisarm(const health::ClusterHealth& health);

}  // namespace kvorum::maintenance
