#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "base/executor.h"
#include "base/log.h"
#include "consensus/replication/core.h"
#include "consensus/replication/ports.h"
#include "consensus/replication/shared_state.h"
#include "consensus/replication/succession.h"

namespace kvorum::replication {

/// Starts elections earlier than Raft's timeout would, where waiting gains nothing: for the only voter, after
/// a start, and when the leader has exited or was removed. On the Raft thread only.
class Elections {
 public:
  /// All borrowed.
  struct Parts {
    Core* core = nullptr;
    const SharedState* state = nullptr;
    const Transport* transport = nullptr;  ///< may be null
    Executor* executor = nullptr;
    Logger* logger = nullptr;
    std::function<void()> turn;  ///< runs a turn of the loop, inside the call
  };
  Elections(Parts parts, const Options& options);

  void Start();
  void Stop();

  /// Called in each turn. The only voter campaigns at once.
  void CampaignIfAlone();
  /// Before each tick of the core.
  void OnTick();
  /// The process of `id` has ended.
  void OnGone(raft::NodeId id) { ReplaceLeader(id, "the leader's process has ended"); }
  /// After the core has applied `change`.
  void OnConfChange(const raft::ConfChangeV2& change);
  void OnNewLeader() { succession_.End(); }

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  void ReplaceLeader(raft::NodeId gone, std::string_view why);
  void CampaignForLostLeader();
  void ForgetUnreachableLeader();
  bool ReachesQuorum() const;

  const Parts parts_;
  const Options options_;
  Core& core_;
  /// Invariant: runs only with pre-vote, and never on a leader.
  Succession succession_;
  raft::Term succession_term_;  // at this member's last turn
  bool running_ = false;
  /// Until then, the first election timeout is cut short as soon as a quorum is connected.
  std::optional<MonotonicTime> advance_until_;
};

}  // namespace kvorum::replication
