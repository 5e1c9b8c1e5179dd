#include "store/apply/conf_state.h"

#include "base/status.h"
#include "consensus/raft/membership.h"

namespace kvorum::apply {
namespace {

constexpr std::string_view kConfStateKey = "confState";

}  // namespace

absl::StatusOr<raft::ConfState> NextConfState(const raft::ConfState& state,
                                              const raft::ConfChangeV2& change) {
  const raft::Inflights window(1, 0);
  KVORUM_ASSIGN_OR_RETURN(const raft::Membership now, raft::RestoreMembership(state, raft::Index(0), window));
  const raft::MembershipChanger changer(now, raft::Index(0), window);
  absl::StatusOr<raft::Membership> next = raft::LeavesJoint(change) ? changer.LeaveJoint()
                                          : raft::EntersJoint(change)
                                              ? changer.EnterJoint(raft::AutoLeaves(change), change.changes)
                                              : changer.Simple(change.changes);
  KVORUM_RETURN_IF_ERROR(next.status());
  return next->ToConfState();
}

absl::StatusOr<raft::ConfState> AppliedConfState(backend::Backend& backend, const cluster::Cluster& cluster) {
  const std::unique_ptr<backend::ReadView> view = backend.NewReadView();
  KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string_view> stored,
                          view->Get(backend::Bucket::kMeta, kConfStateKey));
  if (stored) {
    KVORUM_ASSIGN_OR_RETURN(raft::ConfState state, cluster::ConfStateFromJson(*stored));
    // Only a joint configuration cannot be derived from the membership.
    if (!state.voters_outgoing.empty()) return state;
  }
  return cluster.conf_state();
}

void SaveConfState(backend::Backend& backend, const raft::ConfState& state) {
  backend.Put(backend::Bucket::kMeta, kConfStateKey, Bytes::Copy(cluster::ToJson(state)));
}

}  // namespace kvorum::apply
