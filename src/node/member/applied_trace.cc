#include "node/member/applied_trace.h"

namespace kvorum::member {

void AppliedTrace::Add(const health::Position& position) {
  const absl::MutexLock lock(&mutex_);
  if (!positions_.empty() && positions_.back().index == position.index) return;
  if (!positions_.empty() && positions_.back().index + 1 != position.index) positions_.clear();
  if (positions_.size() == kMaxPositions) positions_.pop_front();
  positions_.push_back(position);
}

void AppliedTrace::NoteContested(uint64_t index, bool concerns_users) {
  {
    const absl::MutexLock lock(&mutex_);
    events_.contested_index = index;
    if (concerns_users) events_.contested_users_index = index;
  }
  listener_();
}

bool AppliedTrace::NoteAuthRevisionLead(apply::RequestId request, uint64_t lead) {
  // A request's ID begins with the low 16 bits of the proposer's ID, also on etcd.
  constexpr int kProposerShift = 48;
  const absl::MutexLock lock(&mutex_);
  uint64_t& known = leads_[static_cast<uint16_t>(request.value() >> kProposerShift)];
  if (lead <= known) return false;
  known = lead;
  return true;
}

void AppliedTrace::NoteSnapshot(uint64_t index) {
  {
    const absl::MutexLock lock(&mutex_);
    positions_.clear();
    leads_.clear();
    events_.snapshot_index = index;
  }
  listener_();
}

std::optional<health::Position> AppliedTrace::At(uint64_t index) const {
  const absl::MutexLock lock(&mutex_);
  if (positions_.empty() || index < positions_.front().index || index > positions_.back().index)
    return std::nullopt;
  return positions_[index - positions_.front().index];
}

AppliedTrace::Events AppliedTrace::events() const {
  const absl::MutexLock lock(&mutex_);
  return events_;
}

uint64_t AppliedTrace::AuthRevisionLeadOf(MemberId proposer) const {
  const absl::MutexLock lock(&mutex_);
  const auto found = leads_.find(static_cast<uint16_t>(proposer.value()));
  return found == leads_.end() ? 0 : found->second;
}

}  // namespace kvorum::member
