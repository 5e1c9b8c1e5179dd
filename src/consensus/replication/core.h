#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "base/log.h"
#include "base/random.h"
#include "consensus/raft/raw_node.h"
#include "consensus/raft/storage.h"
#include "consensus/replication/limits.h"
#include "consensus/replication/options.h"

namespace kvorum::replication {

/// The Raft node with our settings, and the state from the last Ready. Owned by RaftLoop. Raft thread only.
class Core {
 public:
  struct Setup {
    raft::NodeId id;
    /// The configuration as of `applied`. Null: the one in the log's snapshot.
    std::optional<raft::ConfState> conf_state;
    raft::Index applied;
    // See raft::Config.
    raft::EntryId min_log_end;
    /// The initial members of a new cluster; empty on a restart.
    std::vector<raft::RawNode::Peer> founders;
  };
  /// Borrows `log`, `random` and `logger`.
  static absl::StatusOr<std::unique_ptr<Core>> Create(const Setup& setup, const Options& options,
                                                      const raft::MemoryStorage* log, Random* random,
                                                      Logger* logger);
  ~Core();

  raft::NodeId id() const { return id_; }
  /// As of the start, because Raft's flow control is configured with these.
  const Limits& limits() const { return limits_; }
  const MemoryBudget& budget() const { return budget_; }
  /// Limits::backlog_bytes of the current budget.
  uint64_t max_backlog_bytes() const { return Limits(budget_).backlog_bytes; }
  raft::RawNode& node() { return *node_; }
  const raft::RawNode& node() const { return *node_; }

  /// REQUIRES: node().HasReady()
  raft::Ready TakeReady();
  void ApplyConfChange(const raft::ConfChangeV2& change) { conf_state_ = node_->ApplyConfChange(change); }
  // These two can only be refused for harmless reasons, which go to the debug log.
  void Step(raft::Message&& message);
  void Campaign();
  /// The current term if this member leads, and 0 otherwise.
  raft::Term LedTerm() const;

  // As of the last Ready. Inside a turn, node() may be ahead.
  const raft::SoftState& soft_state() const { return soft_state_; }
  const raft::HardState& hard_state() const { return hard_state_; }
  const raft::ConfState& conf_state() const { return conf_state_; }
  bool is_leader() const { return soft_state_.role == raft::Role::kLeader; }
  bool IsOnlyVoter() const;
  bool HasFollowers() const { return conf_state_.voters.size() + conf_state_.learners.size() > 1; }
  bool IsAlone() const { return IsOnlyVoter() && !HasFollowers(); }

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  class Storage;
  class QuietLogger;

  Core(const Setup& setup, const Options& options, const raft::MemoryStorage* log, Logger* logger);

  const raft::NodeId id_;
  const MemoryBudget budget_;
  const Limits limits_{budget_};
  Logger& logger_;
  const std::unique_ptr<QuietLogger> node_logger_;
  const std::unique_ptr<Storage> storage_;
  std::unique_ptr<raft::RawNode> node_;
  raft::SoftState soft_state_;
  raft::HardState hard_state_;
  raft::ConfState conf_state_;
};

}  // namespace kvorum::replication
