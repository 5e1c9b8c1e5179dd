#pragma once

#include "consensus/raft/types.h"
#include "store/apply/request.h"
#include "store/apply/state.h"

namespace kvorum::apply {

/// Applies conf changes to the membership and to the Raft configuration (docs/internals/etcd/apply.md,
/// "Membership changes"). Apply thread only.
class MembershipApplier {
 public:
  explicit MembershipApplier(State* state) : state_(*state) {}

  struct Outcome {
    RequestId id;         ///< of the proposal
    absl::Status status;  ///< why the change was refused
    raft::ConfChangeV2 for_core;
  };
  /// REQUIRES: a conf change
  Outcome Apply(const raft::Entry& entry);

 private:
  Outcome ApplyConfChange(const raft::Entry& entry);
  Outcome ApplyConfChangeV2(const raft::Entry& entry);
  absl::Status SwitchTo(const raft::ConfChangeV2& change);
  void Change(const raft::ConfChange& change);
  void ChangeSingle(const raft::ConfChangeSingle& change, const cluster::Member& context);
  void OnAdded(const cluster::Member& member);
  void OnRemoved(MemberId id);

  State& state_;
};

}  // namespace kvorum::apply
