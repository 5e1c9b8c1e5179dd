#pragma once

#include <optional>
#include <string>
#include <vector>

#include "consensus/raft/types.h"
#include "store/backend/backend.h"
#include "store/cluster/cluster.h"

namespace kvorum::apply {

/// The last few learners whose addition a shadow has refused. Each member applies an addition by its own
/// --max-learners, so the log does not show whether etcd has accepted a learner. A promotion does show that,
/// because a leader promotes only its own learners (docs/internals/architecture.md, "Shadows").
///
/// Only for the apply thread.
class RefusedLearners {
 public:
  /// Borrows `backend`. With null, no learner is remembered.
  explicit RefusedLearners(backend::Backend* backend) : backend_(backend) {}

  /// Remembers the learner that the refused `change` adds, or that learner's new peer URLs.
  void NoteRefusal(const raft::ConfChange& change);
  /// Returns whether `id` is a remembered learner.
  bool SetAttributes(MemberId id, const std::string& name, const std::vector<std::string>& client_urls);
  /// If `change` promotes a remembered learner that `members` lacks, returns the addition of that member as a
  /// voter. Otherwise returns `change`.
  raft::ConfChange Resolve(raft::ConfChange change, const cluster::Cluster& members);

 private:
  /// Reads the list on first use.
  std::vector<cluster::Member>& learners();
  cluster::Member* Find(MemberId id);
  void Save();

  backend::Backend* const backend_;
  std::optional<std::vector<cluster::Member>> learners_;  // the oldest first
};

}  // namespace kvorum::apply
