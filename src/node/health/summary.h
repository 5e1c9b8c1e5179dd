#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "node/health/cluster_health.h"

namespace kvorum::health {

// Describes a ClusterHealth for `kvorumctl status`, `doctor` and the console.

enum class MemberState : uint8_t {
  kHealthy,
  kCatchingUp,   ///< has not caught up since startup
  kLagging,      ///< the leader hears from the member, but the member does not acknowledge new entries
  kPartitioned,  ///< answers the observer, but Raft messages do not get through
  kStalled,      ///< see Stall
  kCorrupt,      ///< see Integrity::is_doomed
  kResyncing,    ///< has lost the Raft log, and is receiving a new copy
  kWaiting,      ///< a process answers at the member's address, but does not serve yet
  kUnreachable,
};
MemberState StateOf(const ClusterHealth& health, const MemberHealth& member);
/// The value in JSON and in the console's API, such as "well" or "silent". Scripts and other releases compare
/// these names, so they must not change.
std::string_view NameOf(MemberState state);
/// The state for people; completes "m1 is ...". No logic may depend on this text.
std::string_view Describe(MemberState state);
/// Explains the member's state, or names another problem of the member. May be empty.
std::string DetailOf(const ClusterHealth& health, const MemberHealth& member);
/// MemberHealth::label, with the ID added if another member has the same name.
std::string LabelIn(const ClusterHealth& health, const MemberHealth& member);
/// The members in the order in which people expect them: m1, m2, m10.
std::vector<const MemberHealth*> ByName(const ClusterHealth& health);
/// "leader", "voter", "arbiter", "standby", "replica" or "learner".
std::string_view RoleOf(const ClusterHealth& health, const MemberHealth& member);
/// "Kvorum 0.2.0" or "etcd 3.7.1"; empty if the release is unknown.
std::string ReleaseName(const MemberHealth& member);

std::string_view NameOf(ClusterHealth::Service service);
/// Why the cluster is unavailable, as far as that is known; completes "The cluster ...".
/// REQUIRES: health.service() != kAvailable
std::string DescribeOutage(const ClusterHealth& health);
std::string AdviceOnConflict();

/// The remedy for an unavailable cluster.
std::string AdviceOn(ClusterHealth::Service service);
/// Completes "The cluster ...": "tolerates 1 failure". REQUIRES: failures >= 0
std::string DescribeTolerance(int failures);
/// The failure tolerance and autopilot's activity, or else what is wrong and what to do.
std::string Summary(const ClusterHealth& health);

/// Whether view `a` is more reliable than view `b`, which comes from another member of the same cluster.
bool IsBetterView(const ClusterHealth& a, const ClusterHealth& b);
/// Whether the other members need not be asked for a better view.
bool IsSufficientView(const ClusterHealth& view);
/// What an operator needs to choose the member for a forced start. Without a term, the index is a commit
/// index.
std::string DescribeLogEnd(std::string_view member, const LogReach& log);

}  // namespace kvorum::health
