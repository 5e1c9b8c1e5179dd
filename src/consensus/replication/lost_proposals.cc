#include "consensus/replication/lost_proposals.h"

#include <algorithm>

namespace kvorum::replication {

bool LostProposals::NotesIn(raft::Term term) {
  if (term == term_ && !notes_) return false;
  const MonotonicTime now = clock_.Now();
  if (term != term_) {
    term_ = term;
    begun_ = now;
    notes_ = true;
    noted_.clear();
  } else if (now > begun_ + request_timeout_) {
    // All requests from before the term have timed out.
    notes_ = false;
    noted_ = {};
  }
  return notes_;
}

std::vector<Waiters::Waiting> LostProposals::Take() {
  std::vector<Waiters::Waiting> lost = waiters_.All();
  std::erase_if(lost, [this](const Waiters::Waiting& request) {
    return (request.start <= not_before_ && !IsPlanted(PlantedBug::kProposesInstalled)) ||
           (noted_.contains(request.id.value()) && !IsPlanted(PlantedBug::kProposesTwice));
  });
  notes_ = false;
  noted_ = {};
  taken_at_ = clock_.Now();
  for (const Waiters::Waiting& request : lost) taken_.insert(request.id.value());
  return lost;
}

}  // namespace kvorum::replication
