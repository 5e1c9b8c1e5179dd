#include "member/ability_keeper.h"

#include <algorithm>

#include "apply/ability_requests.h"

namespace kvorum::member {

void AbilityKeeper::Check(const MemberVersions& versions, uint64_t asked_at) {
  const uint64_t term = state_->term.load();
  if (!state_->is_leader() || proposing_in_ == term) return;
  cluster::Abilities common = cluster::KnownAbilities();
  for (const cluster::Member& member : cluster_->members()) {
    const auto found = versions.find(member.id);
    // One that has not published yet will, and is waited for.
    const bool answered = found != versions.end() && found->second && member.is_kvorum;
    common = cluster::Common(common, answered ? found->second->abilities : member.abilities);
  }
  if (std::ranges::includes(cluster_->abilities_in_use(), common)) return;
  proposing_in_ = term;
  const std::string request = apply::EncodeAbilitySwitch({.abilities = common, .found_at = asked_at});
  proposer_->ProposeOwn({apply::RequestKind::kLeaseCheckpoint, request}, Leader::kThisMember,
                        [this](const apply::Result& result) {
                          proposing_in_ = 0;
                          // It had no effect if a member published meanwhile.
                          if (result.status.ok()) Check();
                        });
}

}  // namespace kvorum::member
