#pragma once

#include <string_view>
#include <vector>

#include "node/health/cluster_health.h"
#include "node/health/problem.h"

namespace kvorum::health {

/// The part of FindProblems that is about one member.
void AddMemberProblems(const ClusterHealth& health, const MemberHealth& member,
                       std::vector<Problem>& problems);

/// The remedy for a full database, and the commands that follow it, which work with any compactor.
std::string RemedyForFullDatabase(const ClusterHealth& health);
std::vector<std::string> CommandsForFullDatabase(const ClusterHealth& health);
inline constexpr const char* kCompactCommand =
    "kvorumctl compaction current --physical --command-timeout=10m";
inline constexpr const char* kDefragCommand = "kvorumctl defrag --cluster --command-timeout=10m";

}  // namespace kvorum::health
