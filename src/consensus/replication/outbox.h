#pragma once

#include <vector>

#include "base/executor.h"
#include "consensus/replication/acked_indexes.h"
#include "consensus/replication/commit_notices.h"
#include "consensus/replication/core.h"
#include "consensus/replication/only_voter.h"
#include "consensus/replication/ports.h"

namespace kvorum::replication {

/// Sends the messages of one turn together, and drops redundant ones. Raft thread only, except where noted.
class Outbox {
 public:
  /// Borrows everything. `transport` is null if there are no other members.
  Outbox(Core* core, Transport* transport, Executor* executor);

  void Add(std::vector<raft::Message> messages);
  /// Passes `message` to the core if addressed to this member. Otherwise queues the message for Flush.
  void Deliver(raft::Message&& message);
  void Flush();
  /// `follower` has a waiting client, and so gets commit notices at once. Thread-safe.
  void OnRequestFrom(raft::NodeId follower) { commit_notices_.OnRequest(follower); }
  void SetAckedIndexes(AckedIndexes::Map acked) { acked_.Set(std::move(acked)); }
  OnlyVoter& only_voter() { return only_voter_; }
  /// Drops the delayed commit notices.
  void OnLeadershipLost() { commit_notices_.End(); }

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  Core& core_;
  Transport* const transport_;
  AckedIndexes acked_;
  OnlyVoter only_voter_{&core_};
  CommitNotices commit_notices_;
  std::vector<raft::Message> messages_;
};

}  // namespace kvorum::replication
