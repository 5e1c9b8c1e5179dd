#include "consensus/replication/elections.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "consensus/raft/quorum.h"
#include "consensus/raft/raft.h"

namespace kvorum::replication {
namespace {

/// How long to wait for connections before falling back to the full election timeout.
constexpr std::chrono::seconds kConnectTime(5);

}  // namespace

Elections::Elections(Parts parts, const Options& options)
    : parts_(std::move(parts)),
      options_(options),
      core_(*parts_.core),
      succession_(parts_.executor, options.heartbeat_interval, [this] { CampaignForLostLeader(); }) {}

void Elections::Start() {
  running_ = true;
  if (options_.initial_election_tick_advance && parts_.transport != nullptr) {
    advance_until_ = parts_.executor->clock().Now() + kConnectTime;
  }
}

void Elections::Stop() {
  running_ = false;
  succession_.End();
}

void Elections::CampaignIfAlone() {
  const raft::SoftState now = core_.node().soft_state();
  if (!running_ || now.role != raft::Role::kFollower || now.lead != raft::kNoNode) return;
  // The core refuses while changes of the membership are unapplied. The turn that applies them tries again.
  if (core_.IsOnlyVoter() && parts_.state->applied.load() >= core_.node().hard_state().commit.value()) {
    core_.Campaign();
  }
}

/// A starting member need not wait a whole election timeout for a leader that no longer exists. Once a quorum
/// is connected, an existing leader has two ticks to send a message.
void Elections::OnTick() {
  if (options_.serves_as_learner) ForgetUnreachableLeader();
  if (!advance_until_) return;
  if (*advance_until_ <= parts_.executor->clock().Now() || core_.soft_state().lead != raft::kNoNode) {
    return advance_until_.reset();
  }
  if (!ReachesQuorum()) return;
  advance_until_.reset();
  const auto ticks = options_.election_timeout / options_.heartbeat_interval;
  for (int64_t i = 0; i + 2 < ticks; ++i) core_.node().Tick();
}

void Elections::ForgetUnreachableLeader() {
  // A voter would have campaigned by now.
  const int64_t timeout_ticks = 2 * (options_.election_timeout / options_.heartbeat_interval);
  const raft::SoftState now = core_.node().soft_state();
  if (now.role == raft::Role::kFollower && now.lead != raft::kNoNode &&
      core_.node().raft().ticks_since_leader() > timeout_ticks)
    core_.node().ForgetLeader().IgnoreError();
}

bool Elections::ReachesQuorum() const {
  raft::IdSet voters;
  raft::Votes reached;
  for (const raft::NodeId id : core_.conf_state().voters) {
    voters.Insert(id);
    reached[id] = id == core_.id() || parts_.transport->ActiveSince(id).has_value();
  }
  return !voters.empty() && raft::MajorityVote(voters, reached) == raft::VoteResult::kWon;
}

void Elections::OnConfChange(const raft::ConfChangeV2& change) {
  const raft::NodeId leader = core_.node().soft_state().lead;
  const auto removes_leader = [leader](const raft::ConfChangeSingle& single) {
    return single.type == raft::ConfChangeType::kRemoveNode && single.node_id == leader;
  };
  if (leader != raft::kNoNode && leader != core_.id() && core_.conf_state().voters_outgoing.empty() &&
      std::ranges::any_of(change.changes, removes_leader)) {
    ReplaceLeader(leader, "the leader was removed");
  }
}

void Elections::ReplaceLeader(raft::NodeId gone, std::string_view why) {
  if (!running_ || !options_.pre_vote || core_.node().soft_state().lead != gone) return;
  KVORUM_LOG(*parts_.logger, kInfo, fmt::format("{}; starting an election", why),
             LogField::Id("leader", gone.value()));
  succession_term_ = core_.node().term();
  // Otherwise this member would refuse to vote as long as the leader might still be there.
  if (core_.node().ForgetLeader().ok()) succession_.Begin(core_.conf_state(), core_.id(), gone);
}

void Elections::CampaignForLostLeader() {
  if (parts_.state->failed.load(std::memory_order_relaxed)) return;
  parts_.turn();
  const raft::SoftState now = core_.node().soft_state();
  const bool may = now.role == raft::Role::kFollower || now.role == raft::Role::kPreCandidate;
  if (!may || now.lead != raft::kNoNode) return succession_.End();
  // Another voter's election is under way, and a campaign now would depose the winner.
  if (std::exchange(succession_term_, core_.node().term()) != core_.node().term()) return;
  core_.Campaign();
  parts_.turn();
}

void Elections::CheckInvariants() const {
  KVORUM_CHECK(!succession_.running() || options_.pre_vote, "without pre-vote it could depose a leader");
  KVORUM_CHECK(!succession_.running() || !core_.is_leader());
}

}  // namespace kvorum::replication
