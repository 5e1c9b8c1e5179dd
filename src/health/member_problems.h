#pragma once

#include <string_view>
#include <vector>

#include "health/cluster_health.h"
#include "health/problem.h"

namespace kvorum::health {

/// The part of FindProblems that is about one member.
void AddMemberProblems(const ClusterHealth& health, const MemberHealth& member,
                       std::vector<Problem>& problems);

/// Completes "Delete keys, or ...".
std::string_view HowToRaiseQuota(const ClusterHealth& health);

}  // namespace kvorum::health
