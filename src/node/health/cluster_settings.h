#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/health/cluster_health.h"
#include "store/settings/settings.h"

namespace kvorum::health {

// How the members' flags and the recorded settings give the values in force (docs/reference/configuration.md,
// "Cluster settings").

/// The observer's flag, for a setting in which each member can follow its own flag. Null for the others.
std::optional<int64_t> OwnFlag(const ClusterHealth& health, std::string_view name);

/// The member's flag for a setting. Null if the member has not reported since the cluster last changed, or if
/// the setting has no flag. A member that cannot report a flag is assumed to have the observer's.
std::optional<int64_t> FlagOf(const ClusterHealth& health, const MemberHealth& member, std::string_view name);

/// Whether FlagOf only assumes the observer's flag, because the member runs etcd. Such a value must not be
/// shown.
bool HasAssumedFlag(const MemberHealth& member, std::string_view name);

/// Whether the setting is the quota, and `member` has no such flag in a cluster with etcd. See etcd_quota.h.
bool FollowsEtcdQuota(const ClusterHealth& health, const MemberHealth& member, std::string_view name);

/// The flag that a quorum of the voters has, and also a majority of the voters and standbys together, so that
/// no promotion or demotion can change the result. Peer encryption is on only if every member can encrypt.
std::optional<int64_t> AgreedFlag(const ClusterHealth& health, std::string_view name);

/// The flag that the members last agreed on, unless no voter or standby has it any more. `value` may be null.
std::optional<int64_t> RemainingFlag(const ClusterHealth& health, std::string_view name,
                                     const settings::Value* value);

/// RemainingFlag, for people: null if the agreement may rest on an assumed flag.
std::optional<int64_t> KnownCommonFlag(const ClusterHealth& health, std::string_view name,
                                       const settings::Value* value);

/// The newest recorded settings, updated where the flags now agree on something else than before. Absent
/// flags never overrule a command, and a value from flags lapses with the last such flag.
settings::Settings Reconcile(const ClusterHealth& health);

/// The value from Reconcile. Where the flags do not agree, the observer's own flag counts, as in etcd.
/// Null while the outcome depends on members that have not reported.
std::optional<int64_t> SettingInForce(const ClusterHealth& health, std::string_view name);

/// A member that runs etcd, or may do so. Null if all members follow the settings.
const MemberHealth* FindMemberWithoutSettings(const ClusterHealth& health);

/// A member that is known to run etcd, or null.
const MemberHealth* FindMemberWithoutPrefixQuotas(const ClusterHealth& health);

/// Whether `member` is defragmented automatically: by the setting, or in a mixed cluster by its own flag.
bool MaintainsSpace(const ClusterHealth& health, const MemberHealth& member);

/// What the leader has to write to the Raft log, if anything.
std::optional<settings::Settings> DecideSettings(const ClusterHealth& health);

}  // namespace kvorum::health
