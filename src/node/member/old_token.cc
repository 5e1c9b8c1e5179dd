#include "node/member/old_token.h"

#include <algorithm>
#include <optional>

#include "store/cluster/version.h"

namespace kvorum::member {

bool NeedsOldTokens(const health::ClusterHealth& health) {
  constexpr cluster::Version kFirstWithNewTokens = {.major = 3, .minor = 5, .patch = 3};
  return std::ranges::any_of(health.members, [&](const health::MemberHealth& member) {
    // Until a member has responded, only the Raft log tells what the member runs.
    if (!member.versions) return member.runs_etcd() && health.version == "3.4.0";
    const std::optional<cluster::Version> release = cluster::ParseVersion(member.versions->server);
    return member.versions->kvorum.empty() && release && *release < kFirstWithNewTokens;
  });
}

}  // namespace kvorum::member
