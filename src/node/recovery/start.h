#pragma once

#include "node/recovery/identity_record.h"

namespace kvorum::recovery {

/// The running processes that compete with a starting member.
struct Rivals {
  bool is_forced = false;         ///< the member starts with --force-new-cluster
  bool is_separate_copy = false;  ///< the member is a copy at an address that the cluster does not use
  bool has_duplicate = false;     ///< another process has the member's ID and history
  bool has_quorum = false;        ///< the other members have a quorum without this member
  bool may_get_quorum = false;    ///< the other members may be about to form one
};
enum class RivalVerdict : uint8_t { kStart, kRefuseDuplicate, kRefuseSplitBrain, kWait };
RivalVerdict JudgeRivals(const Rivals& rivals);

/// Whether a repair has taken away part of the data, so that no new cluster may be forced from the rest.
bool IsIncomplete(const Repair& repair);

struct LogEnd {
  raft::Index index;
  bool is_only_voter = false;  ///< whether this member is the only voter at that index
};

/// The only voter needs no vote to lead, so nothing else keeps a stale data directory from being served.
bool IsStaleOnlyVoter(const LogEnd& own, raft::Index applied_elsewhere);

struct StoredData {
  bool has_log = false;
  bool has_served = false;  ///< so a WAL must exist
};
enum class DataVerdict : uint8_t { kStayOut, kResync, kRepair, kRestore, kServe, kRecordLoss, kEmpty };
/// What to do with a data directory, if no other machine has objected to the start.
DataVerdict JudgeStoredData(const IdentityRecord& record, StoredData data);

}  // namespace kvorum::recovery
