#include "node/recovery/start.h"

#include "base/planted_bug.h"

namespace kvorum::recovery {

RivalVerdict JudgeRivals(const Rivals& rivals) {
  if (rivals.is_forced && rivals.is_separate_copy) return RivalVerdict::kStart;
  if (rivals.has_duplicate && !IsPlanted(PlantedBug::kCloneTrusted)) return RivalVerdict::kRefuseDuplicate;
  if (rivals.is_forced && rivals.has_quorum) return RivalVerdict::kRefuseSplitBrain;
  if (rivals.is_forced && rivals.may_get_quorum) return RivalVerdict::kWait;
  return RivalVerdict::kStart;
}

bool IsIncomplete(const Repair& repair) {
  return repair.is_under_way() || (repair.stage == Repair::Stage::kDetected && repair.interrupts);
}

bool IsStaleOnlyVoter(const LogEnd& own, raft::Index applied_elsewhere) {
  return own.is_only_voter && own.index < applied_elsewhere && !IsPlanted(PlantedBug::kCommitUnheard);
}

DataVerdict JudgeStoredData(const IdentityRecord& record, StoredData data) {
  const Repair::Stage repair = record.repair.stage;
  if (record.stage == IdentityRecord::Stage::kRemoved && data.has_log) return DataVerdict::kStayOut;
  if (repair == Repair::Stage::kResyncing) return DataVerdict::kResync;
  if (repair == Repair::Stage::kDetected || repair == Repair::Stage::kDecided) return DataVerdict::kRepair;
  if (record.is_restore_pending) return DataVerdict::kRestore;
  if (data.has_log) return DataVerdict::kServe;
  return data.has_served ? DataVerdict::kRecordLoss : DataVerdict::kEmpty;
}

}  // namespace kvorum::recovery
