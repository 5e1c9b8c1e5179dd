#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/stage.h"

namespace kvorum::sim {

/// Tracks the membership of a cluster with autopilot, and checks the guarantees in plan.h.
class FleetCheck {
 public:
  explicit FleetCheck(Stage* stage) : stage_(*stage) {}

  void Begin();
  /// The membership at the highest applied index. Empty before the bootstrap.
  const std::vector<cluster::Member>& members() const { return members_; }
  /// The machine that has this member's data.
  Node* MachineOf(MemberId id) const;
  void OnWiped(const Node& node);
  /// An operator has requested this member's removal.
  void OnRemovalRequested(const Node& node) {
    removals_by_node_[&node] = node.id();
    requested_removals_.insert(node.id());
  }
  bool IsRemovalRequested(const Node& node) const { return removals_by_node_.contains(&node); }
  bool IsRemoved(MemberId id) const { return removed_.contains(id); }
  /// A leader has decided on a change, or one is in a log and not applied yet.
  bool AreVotersChanging() const;
  /// Whether the node has been running and reachable from all other nodes since `time`.
  bool IsHealthySince(Node& node, Instant time) const;
  /// Describes how the cluster differs from the expected final state. Empty if there is no difference.
  std::string Ailments() const;

 private:
  bool IsUnhealthy(Node& node) const;
  void Poll();
  void Follow(const cluster::Cluster& cluster);
  std::string PlacementProblems() const;
  template <typename... Args>
  void Fail(fmt::format_string<Args...> format, Args&&... args) {
    stage_.violations().push_back(fmt::format(format, std::forward<Args>(args)...));
    stage_.scheduler().Stop();
  }

  Stage& stage_;
  ClusterId cluster_;
  uint64_t seen_ = 0;  // the applied index of `members_`
  std::vector<cluster::Member> members_;
  std::set<MemberId> removed_;
  std::set<MemberId> lost_;  // members that have lost their data
  std::set<MemberId> requested_removals_;
  // Never iterated, because the order of pointers is not deterministic.
  std::map<const Node*, MemberId> removals_by_node_;
  std::map<const Node*, Instant> unhealthy_at_;  // when the node was last down or partitioned
};

}  // namespace kvorum::sim
