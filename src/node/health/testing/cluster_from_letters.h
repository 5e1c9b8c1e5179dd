#pragma once

#include <string>
#include <string_view>

#include "node/health/cluster_health.h"

namespace kvorum::health::testing {

/// Builds a cluster from one letter for each member. The IDs are 1, 2, 3 and so on. The first member is the
/// observer and the leader.
///
///     V  a healthy voter             d  a voter that is down      u  a voter that has never started
///     L  a healthy learner           n  a voter whose connection is new
inline ClusterHealth ClusterFromLetters(std::string_view letters) {
  ClusterHealth health{.version = "3.7.0"};
  health.local = {.id = MemberId(1), .report = {.leader = MemberId(1)}, .leading_for = std::chrono::hours(1)};
  for (const char letter : letters) {
    MemberHealth& member = health.members.emplace_back();
    member.id = MemberId(health.members.size());
    if (letter == 'L') member.role = cluster::Role::kLearner;
    if (letter == 'u') continue;
    member.name = "m" + std::to_string(member.id.value());
    member.is_kvorum = true;
    if (letter == 'd') continue;
    member.connected_for = std::chrono::seconds(letter == 'n' ? 1 : 60);
    member.answers = true;
    member.versions = Versions{.server = "3.7.1", .kvorum = "0.1.0"};
    member.report = health.local.report;
  }
  return health;
}

}  // namespace kvorum::health::testing
