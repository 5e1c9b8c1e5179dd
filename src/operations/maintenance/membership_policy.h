#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/health/cluster_health.h"
#include "operations/maintenance/options.h"
#include "operations/maintenance/tracker.h"

namespace kvorum::maintenance {

// Autopilot's membership policy, which runs on the leader (docs/guide/cluster.md).
//
// Replacing a voter takes two steps, and the second needs no state from the first. A failed voter is demoted
// first, which leaves one voter too few. To replace a healthy voter, a standby is promoted first, which
// leaves one too many. After each step, the voters that replicate the log form a quorum even without the new
// voter. No step lowers the number of failures that the cluster tolerates, unless the operator lowers
// --voters.

inline constexpr size_t kMaxMembers = 64;
/// An unreachable standby is removed after this multiple of Options::replace_after. Until then, returning is
/// cheap.
inline constexpr int kRemoveAfterFactor = 12;

struct Step {
  enum class Kind : uint8_t { kAdmit, kReaddress, kPromote, kDemote, kRemove, kTransferLeadership };
  Kind kind = Kind::kAdmit;
  cluster::Member member{};  ///< the member's state after the step
  std::string reason{};
};
/// Describes a step for the server log and for `status`: "promoting d: replaces c, which …".
std::string Describe(const Step& step);

struct Decision {
  std::optional<Step> step{};
  std::string waits_for{};  ///< if there is no step: what autopilot is waiting for; empty if nothing
};

struct Situation {
  const health::ClusterHealth& health;
  const Tracks& tracks;                            ///< of all members
  const std::vector<cluster::Member>& applicants;  ///< machines without data that want to join
  const Options& options;
};

/// Whether the members that the step relies on have acknowledged the Raft log within `time`.
bool IsSafe(const health::ClusterHealth& health, const Step& step, std::chrono::nanoseconds time);

Decision DecideMembership(const Situation& situation);
/// Decides on a leadership transfer by --leader-priority, which also works without --join.
std::optional<Step> DecideLeader(const Situation& situation);

/// Explains why autopilot is inactive in this cluster; empty if autopilot is active.
std::string WhyManual(const health::ClusterHealth& health);

}  // namespace kvorum::maintenance
