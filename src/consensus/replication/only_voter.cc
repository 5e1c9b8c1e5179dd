#include "consensus/replication/only_voter.h"

#include <algorithm>
#include <vector>

#include "consensus/raft/codec.h"
#include "consensus/raft/raft.h"

namespace kvorum::replication {
namespace {

bool AddsVoter(const raft::Entry& entry) {
  const auto adds = [](const auto& change) { return change.type == raft::ConfChangeType::kAddNode; };
  if (entry.type == raft::EntryType::kNormal) return false;
  if (entry.type == raft::EntryType::kConfChange) {
    const absl::StatusOr<raft::ConfChange> change = raft::DecodeConfChange(entry.data.view());
    return change.ok() && adds(*change);
  }
  const absl::StatusOr<raft::ConfChangeV2> change = raft::DecodeConfChangeV2(entry.data.view());
  return change.ok() && std::ranges::any_of(change->changes, adds);
}

}  // namespace

void OnlyVoter::OnAppend(std::span<const raft::Entry> entries) {
  if (!core_.IsOnlyVoter()) return;
  for (const raft::Entry& entry : entries) {
    if (AddsVoter(entry)) adds_voter_at_ = entry.index;
  }
}

void OnlyVoter::Stamp(std::span<raft::Message> messages) const {
  if (!core_.IsOnlyVoter() || adds_voter_at_ > core_.node().raft().log().applied()) return;
  for (raft::Message& message : messages) {
    if (raft::IsFromLeader(message.type)) message.vote = raft::NodeId(since_.value());
  }
}

bool OnlyVoter::Contradicts(const raft::Message& message) const {
  if (!raft::IsFromLeader(message.type) || message.vote == raft::kNoNode) return false;
  const std::vector<raft::NodeId>& voters = core_.conf_state().voters;
  return raft::Index(message.vote.value()) <= core_.node().raft().log().applied() &&
         (voters.size() != 1 || voters[0] != message.from);
}

}  // namespace kvorum::replication
