#include "node/recovery/claims.h"

#include "base/planted_bug.h"

namespace kvorum::recovery {

Reaction JudgeClaim(Claim claim, const Position& position) {
  // The only voter is a quorum even before it has elected itself.
  const bool is_outranked =
      (position.is_in_quorum || position.is_only_voter) && !position.is_backed_by_leader;
  if (is_outranked && !IsPlanted(PlantedBug::kClaimOutranksQuorum)) return Reaction::kReport;
  switch (claim) {
    case Claim::kRemoved:
      return Reaction::kLeave;
    case Claim::kLogWasLonger:
      // The only voter commits alone, and so may have entries that the leader lacks. A restored member was
      // rolled back on purpose, and a resync would undo the restore.
      return position.is_only_voter || position.is_restored ? Reaction::kStop : Reaction::kResync;
    case Claim::kEntriesDiffer:
    case Claim::kSameId:
      return Reaction::kStop;
    case Claim::kOtherVoters:
      break;
  }
  return Reaction::kReport;
}

bool YieldsTo(const identity::HistoryId& own, const identity::HistoryId& leader) {
  // A forced start is the operator's decision, and a drill on a copy must not stop the original.
  const bool leads_copy = own.is_committed() && leader.parent == own.value;
  return !own.is_forced() && !leads_copy;
}

}  // namespace kvorum::recovery
