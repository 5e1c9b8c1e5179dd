#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "health/cluster_health.h"
#include "maintenance/options.h"
#include "maintenance/tracker.h"

namespace kvorum::maintenance {

// What the leader of a cluster that runs itself does about its members (docs/autopilot.md).
//
// A swap is two steps, and the second needs no memory of the first. A voter that has failed is demoted, and
// then one is missing. For one that is well, a standby is promoted, and then there is one too many. After
// each step, the voters that confirm the log are a quorum without the newcomer. No step lowers the number of
// failures that the cluster survives, unless that is asked for by a lower --voters.

inline constexpr size_t kMaxMembers = 64;
/// A silent standby is removed after so many times Options::replace_after. Until then it can return cheaply.
inline constexpr int kForgetAfter = 12;

struct Step {
  enum class Kind : uint8_t { kAdmit, kReaddress, kPromote, kDemote, kRemove, kHandOver, kSetVoters };
  Kind kind = Kind::kAdmit;
  cluster::Member member{};  ///< as it is to be
  std::string reason{};
  uint32_t voters = 0;  ///< of kSetVoters
};
/// "promoting d: it takes the place of c, …"
std::string Describe(const Step& step);

struct Decision {
  std::optional<Step> step{};
  std::string waits_for{};  ///< without a step: why the cluster is not as it should be; empty if it is
};

struct Situation {
  const health::ClusterHealth& health;
  const Tracks& tracks;                            ///< of all members
  const std::vector<cluster::Member>& applicants;  ///< empty machines that want to join
  const Options& options;
};

/// Whether the members that the step counts on have confirmed the log within `time`.
bool IsSafe(const health::ClusterHealth& health, const Step& step, std::chrono::nanoseconds time);

Decision DecideMembership(const Situation& situation);
/// By --leader-priority, which needs no --join.
std::optional<Step> DecideLeader(const Situation& situation);

/// Why a cluster changes nothing by itself; empty if it does.
std::string WhyManual(const health::ClusterHealth& health);

}  // namespace kvorum::maintenance
