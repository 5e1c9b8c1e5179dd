#pragma once

#include <functional>
#include <string>
#include <vector>

#include "sim/autopilot/fleet_check.h"
#include "sim/stage.h"

namespace kvorum::sim {

/// The machines of a cluster with autopilot, and their faults. No operator repairs anything.
class Fleet {
 public:
  explicit Fleet(Stage* stage) : stage_(*stage), scheduler_(stage->scheduler()), check_(stage) {}

  /// Sets the machines up. They start at different times.
  void Build();
  /// Injects one random fault.
  void Strike();
  /// Acts as an operator who retries the member's removal until success, and then wipes the machine.
  void RemoveAndWipe(Node& node, std::function<void()> done);
  /// Ends the faults, and wipes the machines of removed members.
  void End();
  const FleetCheck& check() const { return check_; }
  std::string Ailments() const {
    return is_tidy_ ? check_.Ailments() : " refused machines are not emptied yet;";
  }

 private:
  /// Sets the flags of the cluster settings. With `are_odd`, the flags may differ from the plan.
  void SetFlags(health::Profile& profile, bool are_odd) const;
  void InitUntilBootstrapped();
  /// Whether the cluster tolerates the loss of this node's data.
  bool MayLoseData(const Node& node) const;
  void Wipe(Node& node);
  void Lose();
  void Clone();
  void Readdress(const std::vector<Node*>& nodes);
  void RebootInTurn(std::vector<Node*> nodes);
  void LoadSlowly();
  void RemoveLearner();
  Node* AnyLearner();
  std::string NewUrl() { return fmt::format("http://host{}:2380", ++urls_); }

  Stage& stage_;
  Scheduler& scheduler_;
  FleetCheck check_;
  uint64_t urls_ = 0;
  bool has_lost_ = false;
  bool is_over_ = false;
  bool is_tidy_ = false;
};

}  // namespace kvorum::sim
