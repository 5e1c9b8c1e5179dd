#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "consensus/replication/core.h"
#include "consensus/replication/only_voter.h"

namespace kvorum::replication {

/// Evidence in a Raft message that the sender's log and this member's log cannot both be right.
struct LogClaim {
  enum class Kind : uint8_t {
    kLogWasLonger,   ///< the sender has seen this member's log reach further
    kEntriesDiffer,  ///< the leader does not have an entry that this member has committed
    kOtherVoters,    ///< the two disagree about who votes, although one of them leads
  };
  Kind kind = Kind::kLogWasLonger;
  bool is_from_leader = false;
  std::string evidence{};
  bool is_against_only_voter = false;
};

/// Nothing for the messages of a healthy cluster.
std::optional<LogClaim> FindClaim(const Core& core, const OnlyVoter& only_voter,
                                  const raft::Message& message);

/// The leader's answer to a follower that acknowledges entries beyond the leader's log. No entry has term 0,
/// so the follower finds that its committed entry differs.
raft::Message DenialOf(const raft::Message& acknowledgement);

}  // namespace kvorum::replication
