#pragma once

#include <vector>

#include "base/executor.h"
#include "replication/acked_indexes.h"
#include "replication/commit_notices.h"
#include "replication/core.h"
#include "replication/only_voter.h"
#include "replication/ports.h"

namespace kvorum::replication {

/// Collects a turn's messages to other members, and sends them together, without those that others make
/// unnecessary. On the Raft thread only, except where noted.
class Outbox {
 public:
  /// Borrows everything. `transport` is null if there are no other members.
  Outbox(Core* core, Transport* transport, Executor* executor);

  void Add(std::vector<raft::Message> messages);
  /// A message that waited for the disk or the state machine: gives it to the core if it is for this member.
  void Deliver(raft::Message&& message);
  void Flush();
  /// A client of `follower` waits, so commits are not held back from it. Thread-safe.
  void OnRequestFrom(raft::NodeId follower) { commit_notices_.OnRequest(follower); }
  void SetAckedIndexes(AckedIndexes::Map acked) { acked_.Set(std::move(acked)); }
  OnlyVoter& only_voter() { return only_voter_; }
  /// Drops what is held back, because this member no longer leads.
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
