#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/health/cluster_health.h"
#include "store/cluster/version.h"

namespace kvorum::member {

/// The release that `member` named the last time it was asked, if it answered.
std::optional<cluster::Version> ReleaseOf(const health::MemberHealth& member);
/// The oldest release in the cluster; nothing unless all are known.
std::optional<cluster::Version> OldestRelease(const health::ClusterHealth& health);

/// The form in which the log has members' attributes and the cluster's version. Releases before 3.6 write
/// both as requests of etcd's v2 store. 3.4 crashes on the newer form, and 3.7 on the older one
/// (docs/internals/etcd/apply.md, "Who writes what").
enum class MembershipForm : uint8_t { kLegacy, kCurrent };
/// The form that the oldest member understands, by the cluster's version alone; nothing if that says too
/// little. A cluster gets "3.0.0" if not every member could be asked.
std::optional<MembershipForm> FormFor(std::string_view cluster_version);
/// The same, by what the members said.
std::optional<MembershipForm> FormFor(const health::ClusterHealth& health);

}  // namespace kvorum::member
