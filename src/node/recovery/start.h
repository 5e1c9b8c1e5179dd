#pragma once

#include "node/recovery/identity_record.h"

namespace kvorum::recovery {

/// Whether a repair has taken away part of the data, so that no new cluster may be forced from the rest.
bool IsIncomplete(const Repair& repair);

struct LogEnd {
  raft::Index index;
  bool is_only_voter = false;  ///< whether this member is the only voter at that index
  raft::Index commit{};        ///< a forced start drops the later entries
};

/// The only voter needs no vote to lead, so nothing else keeps a stale data directory from being served.
bool IsStaleOnlyVoter(const LogEnd& own, raft::Index applied_elsewhere);

}  // namespace kvorum::recovery
