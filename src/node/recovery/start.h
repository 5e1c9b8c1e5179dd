#pragma once

#include "node/recovery/identity_record.h"

namespace kvorum::recovery {

/// Whether a repair has taken away part of the data, so that no new cluster may be forced from the rest.
bool IsIncomplete(const Repair& repair);

struct LogEnd {
  raft::Index index;
  bool is_only_voter = false;  ///< whether this member is the only voter at that index
  /// Whether the other voters cannot form a quorum without this member, at any index from the commit index
  /// on. The log then has every committed entry. False if the membership is unknown.
  bool is_in_every_quorum = false;
};

/// The only voter needs no vote to lead, so nothing else keeps a stale data directory from being served.
bool IsStaleOnlyVoter(const LogEnd& own, raft::Index applied_elsewhere);

}  // namespace kvorum::recovery
