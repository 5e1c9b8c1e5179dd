#pragma once

#include <vector>

#include "raft/raft.h"
#include "raft/types.h"

namespace kvorum::replication {

// An old copy of the only voter needs nobody to commit. So its log can outgrow its acked index, and the
// learners that it knew would follow it. An only voter therefore says from which index on it has voted alone,
// in a field that is free in its messages and that etcd ignores. Who has applied that index, and has other
// voters, is on another history.

/// `since`: at this index and at all later ones that it has applied, the sender is the only voter.
inline void StampOnlyVoter(raft::Message& message, raft::Index since) {
  if (raft::IsFromLeader(message.type)) message.vote = raft::NodeId(since.value());
}

/// Whether the sender has voted alone at an index where this member, whose `voters` are of `applied`, has
/// others.
inline bool ContradictsVoters(const raft::Message& message, const std::vector<raft::NodeId>& voters,
                              raft::Index applied) {
  const raft::Index since(raft::IsFromLeader(message.type) ? message.vote.value() : 0);
  return since != raft::Index(0) && since <= applied && (voters.size() != 1 || voters[0] != message.from);
}

}  // namespace kvorum::replication
