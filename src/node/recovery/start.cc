#include "node/recovery/start.h"

#include "base/planted_bug.h"

namespace kvorum::recovery {

bool IsIncomplete(const Repair& repair) {
  return repair.is_under_way() || (repair.stage == Repair::Stage::kDetected && repair.interrupts);
}

bool IsStaleOnlyVoter(const LogEnd& own, raft::Index applied_elsewhere) {
  return own.is_only_voter && own.index < applied_elsewhere && !IsPlanted(PlantedBug::kCommitUnheard);
}

}  // namespace kvorum::recovery
