#pragma once

#include <span>

#include "consensus/replication/core.h"

namespace kvorum::replication {

/// Keeps learners from following an only voter with a stale data directory. Such a voter commits alone, and
/// can outgrow the acked index. An only voter's messages therefore carry the index since which there has been
/// no other voter, in an unused field that etcd ignores. A receiver that has applied that index and has other
/// voters belongs to another history.
class OnlyVoter {
 public:
  /// Borrows `core`.
  explicit OnlyVoter(const Core* core) : core_(*core) {}

  /// 0: not known.
  void SetSince(raft::Index index) { since_ = index; }
  /// Suspends Stamp while an entry that adds a voter is unapplied, because a learner may apply it first.
  void OnAppend(std::span<const raft::Entry> entries);
  void Stamp(std::span<raft::Message> messages) const;

  /// Whether the sender has voted alone at an index where this member has other voters.
  bool Contradicts(const raft::Message& message) const;

 private:
  const Core& core_;
  raft::Index since_;
  raft::Index adds_voter_at_;
};

}  // namespace kvorum::replication
