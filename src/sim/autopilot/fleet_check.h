#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/stage.h"

namespace kvorum::sim {

/// Follows the membership of a cluster that runs itself, and checks what plan.h promises of it.
class FleetCheck {
 public:
  explicit FleetCheck(Stage* stage) : stage_(*stage) {}

  void Begin();
  /// As the member that has applied most has them; none before the cluster is founded.
  const std::vector<cluster::Member>& members() const { return members_; }
  /// The machine that has this member's data.
  Node* MachineOf(MemberId id) const;
  /// The machine's disk was emptied.
  void OnWiped(const Node& node);
  /// A person asks for this member's removal.
  void OnBan(const Node& node) {
    banned_[&node] = node.id();
    bans_.insert(node.id());
  }
  bool IsBanned(const Node& node) const { return banned_.contains(&node); }
  bool IsRemoved(MemberId id) const { return removed_.contains(id); }
  /// A leader has decided on a change, or one is in a log and not applied yet.
  bool AreVotersChanging() const;
  /// It has run, and has been in reach of all.
  bool IsWellSince(Node& node, Instant time) const;
  /// What is not as it should be in the end; empty if all is.
  std::string Ailments() const;

 private:
  bool IsTroubled(Node& node) const;
  void Look();
  void Follow(const cluster::Cluster& cluster);
  std::string PlacementAilments() const;
  template <typename... Args>
  void Fail(fmt::format_string<Args...> format, Args&&... args) {
    stage_.violations().push_back(fmt::format(format, std::forward<Args>(args)...));
    stage_.scheduler().Stop();
  }

  Stage& stage_;
  ClusterId cluster_;
  uint64_t seen_ = 0;  // the index that `members_` is of
  std::vector<cluster::Member> members_;
  std::set<MemberId> removed_;
  std::set<MemberId> lost_;  // their data
  std::set<MemberId> bans_;
  // Looked up only.
  std::map<const Node*, MemberId> banned_;
  std::map<const Node*, Instant> troubled_at_;  // when it was last down, or cut off from anybody
};

}  // namespace kvorum::sim
