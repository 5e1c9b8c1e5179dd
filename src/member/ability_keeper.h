#pragma once

#include <cstdint>

#include "cluster/cluster.h"
#include "member/member_versions.h"
#include "member/proposer.h"
#include "member/shared_state.h"

namespace kvorum::member {

/// On the leader: proposes to use the abilities that all members have. Switching one off needs no decision:
/// it ends with the entry that shows a member without it. Lives on the apply executor; not thread-safe.
class AbilityKeeper {
 public:
  AbilityKeeper(const cluster::Cluster* cluster, Proposer* proposer, const SharedState* state)
      : cluster_(cluster), proposer_(proposer), state_(state) {}

  /// Goes by what the members have published.
  void Check() { Check({}, state_->applied.load()); }
  /// Goes by what they answered, where they did: this member may have been of an earlier release when they
  /// published. `asked_at`: the entry that was applied before they were asked.
  void Check(const MemberVersions& versions, uint64_t asked_at);

 private:
  const cluster::Cluster* const cluster_;
  Proposer* const proposer_;
  const SharedState* const state_;
  uint64_t proposing_in_ = 0;  // the term of the proposal that is under way; 0: none is
};

}  // namespace kvorum::member
