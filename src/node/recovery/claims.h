#pragma once

#include <cstdint>

#include "store/identity/history_id.h"

namespace kvorum::recovery {

/// What a machine of the same history says about a running member. The claim is evidence for one decision,
/// and may be wrong: the other machine may run from a copied or stale data directory.
enum class Claim : uint8_t {
  kRemoved,        ///< the member was removed from the cluster
  kLogWasLonger,   ///< the member once had committed entries that it lacks now
  kEntriesDiffer,  ///< the leader does not have an entry that the member has committed
  kOtherVoters,    ///< the two disagree about who is in the cluster, although one of them leads
  kSameId,         ///< the other machine has the member's ID, and takes precedence
};

/// The member that a claim is about.
struct Position {
  /// The member is a voter, and has a leader that has committed an entry in the current term.
  bool is_in_quorum = false;
  bool is_only_voter = false;
  bool is_restored = false;  ///< the member's history ID is pending
  /// The claim comes from the member's leader; for kSameId, from another follower of that leader.
  bool is_backed_by_leader = false;
};

enum class Reaction : uint8_t {
  kReport,  ///< keep serving, and raise an alert
  kResync,  ///< stop voting, and start a repair (recovery/bounds.h)
  kStop,    ///< stop serving, and keep the files
  kLeave,   ///< record the removal, and stop
};

Reaction JudgeClaim(Claim claim, const Position& position);

struct MemberPast {
  bool knows_membership = false;  ///< false while the member is replaying old memberships from its Raft log
  bool has_had_peers = false;
  bool has_served_restore = false;  ///< a restored member that has served for a while is in production
};
/// Whether YieldsTo applies to the member.
inline bool MayYield(const MemberPast& past) {
  return past.knows_membership && !past.has_had_peers && !past.has_served_restore;
}

/// Whether a member that has never had a peer stops serving when a leader of the same cluster ID counts that
/// member as a follower. The member was then the first of that leader's cluster, and has lost its data.
bool YieldsTo(const identity::HistoryId& own, const identity::HistoryId& leader);

}  // namespace kvorum::recovery
