#pragma once

#include <optional>
#include <string>

#include "consensus/replication/core.h"
#include "consensus/replication/only_voter.h"
#include "node/recovery/claims.h"

namespace kvorum::replication {

/// Evidence in a Raft message that the sender's log and this member's log cannot both be right.
struct LogClaim {
  recovery::Claim kind = recovery::Claim::kLogWasLonger;
  bool is_from_leader = false;
  std::string evidence{};
};

/// Nothing for the messages of a healthy cluster.
std::optional<LogClaim> FindClaim(const Core& core, const OnlyVoter& only_voter,
                                  const raft::Message& message);

/// The leader's answer to a follower that acknowledges entries beyond the leader's log. No entry has term 0,
/// so the follower finds that its committed entry differs.
raft::Message DenialOf(const raft::Message& acknowledgement);

}  // namespace kvorum::replication
