#include "consensus/replication/state_publisher.h"

#include <algorithm>
#include <string>

#include "base/check.h"
#include "base/vital_metrics.h"
#include "consensus/raft/raft.h"

namespace kvorum::replication {

StatePublisher::StatePublisher(const Core* core, SharedState* state, const Clock* clock, Logger* logger,
                               metrics::Registry* metrics)
    : core_(*core),
      state_(*state),
      clock_(*clock),
      logger_(*logger),
      leader_changes_(metrics->NewCounter(kvorum::metrics::vital::kLeaderChanges,
                                          "The number of leader changes seen.")) {}

void StatePublisher::OnLeaderChange(raft::NodeId before) {
  const raft::NodeId now = core_.soft_state().lead;
  LogLeaderChange(before, now);
  if (now == raft::kNoNode) return state_.leader_lost_at.store(clock_.Now(), std::memory_order_release);
  leader_changes_.Add();
  state_.leader_since.store(clock_.WallNow(), std::memory_order_release);
  if (core_.is_leader()) state_.elected_at.store(clock_.Now(), std::memory_order_release);
}

void StatePublisher::LogLeaderChange(raft::NodeId before, raft::NodeId now) const {
  std::string change;
  if (now == raft::kNoNode) {
    change = fmt::format("lost leader {:x}", before.value());
  } else if (before == raft::kNoNode) {
    change = fmt::format("elected leader {:x}", now.value());
  } else {
    change = fmt::format("changed leader from {:x} to {:x}", before.value(), now.value());
  }
  KVORUM_LOG(logger_, kInfo,
             fmt::format("raft.node: {:x} {} at term {}", core_.id().value(), change, core_.node().term()));
}

void StatePublisher::Publish() {
  const raft::RawNode& node = core_.node();
  const raft::SoftState soft = node.soft_state();
  const uint64_t lone = core_.IsAlone() ? core_.LedTerm().value() : 0;
  if (lone != 0 && lone != state_.lone_leader_term.load(std::memory_order_relaxed)) {
    state_.lone_from.store(node.hard_state().commit.value(), std::memory_order_release);
  }
  state_.lone_leader_term.store(lone, std::memory_order_release);
  state_.role.store(soft.role, std::memory_order_release);
  state_.leader.store(soft.lead.value(), std::memory_order_release);
  KVORUM_CHECK(node.term().value() >= state_.term.load(std::memory_order_relaxed), "the term falls");
  state_.term.store(node.term().value(), std::memory_order_release);
  state_.vote.store(core_.hard_state().vote.value(), std::memory_order_relaxed);
  state_.committed.store(core_.hard_state().commit.value(), std::memory_order_release);
}

void StatePublisher::PublishLog() {
  const raft::Raft& raft = core_.node().raft();
  const raft::RaftLog& log = raft.log();
  const raft::EntryId last = log.LastEntryId();
  const raft::EntryId end = std::max(last, raft.min_log_end());
  state_.membership_index.store(log.membership_index().value(), std::memory_order_release);
  state_.is_refilling.store(last < end, std::memory_order_release);
  state_.last_index.store(end.index.value(), std::memory_order_release);
  state_.last_term.store(end.term.value(), std::memory_order_release);
  if (log.HasUnstableSnapshot()) return;
  state_.acked_index.store(std::min(log.unstable().offset() - 1, log.committed()).value(),
                           std::memory_order_release);
}

void StatePublisher::CheckInvariants() const {
  KVORUM_CHECK(state_.role.load() == core_.soft_state().role);
  KVORUM_CHECK(state_.leader.load() == core_.soft_state().lead.value());
  KVORUM_CHECK(state_.lone_leader_term.load() == 0 || (core_.is_leader() && core_.IsAlone()),
               "reads count as confirmed on a member that has to ask");
}

}  // namespace kvorum::replication
