#pragma once

#include <span>

#include "replication/core.h"

namespace kvorum::replication {

/// Keeps learners from following an old copy of the only voter. That needs nobody to commit, so its log can
/// outgrow its acked index. An only voter therefore says from which index on it has voted alone, in a field
/// that is free in its messages and that etcd ignores. Who has applied that index, and has other voters, is
/// on another history.
class OnlyVoter {
 public:
  /// Borrows `core`.
  explicit OnlyVoter(const Core* core) : core_(*core) {}

  /// 0: not known.
  void SetSince(raft::Index index) { since_ = index; }
  /// A learner may apply a new voter first, so nothing is claimed while the log has one that is not applied.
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
