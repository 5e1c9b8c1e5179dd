#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "sim/admin.h"
#include "sim/stage.h"

namespace kvorum::sim {

/// An operator's mistakes that create a second history beside the cluster, one at a time. The fork runs on a
/// machine of its own, which no client uses, so the run's checkers prove that the fork leaves the cluster
/// alone. This class checks that a fork at a member's address does not serve beside a reachable quorum. After
/// a refused forced start, the flag stays with the real member, and the power fails. Members may yield only
/// to a forced fork that has started at its member's address, and only until the original is back.
class Forks {
 public:
  /// Borrows both.
  Forks(Stage* stage, const Admin* admin) : stage_(*stage), admin_(*admin) {}

  /// Does nothing while a fork or a membership change is under way.
  void Begin();
  /// The operator stops the fork, and restores the member's address and data.
  void End();
  bool is_active() const { return original_ != nullptr; }

 private:
  enum class Mistake : uint8_t { kForcedCopy, kLeftoverForce, kEmptyStart };

  bool MayBegin() const;
  void Supervise();
  /// The member with the spent flag boots long before the others.
  void LeaveFlagAndCutPower();
  /// Changes whenever another member stops or starts.
  uint64_t CountDisturbances() const;

  Stage& stage_;
  const Admin& admin_;
  History history_;  // not checked
  Recorder recorder_{&history_};
  Tap tap_{&stage_.scheduler(), {}, &recorder_};
  std::vector<std::unique_ptr<Node>> machines_;  // the last one runs the current fork

  Node* original_ = nullptr;
  ClusterId cluster_;
  bool must_not_serve_ = false;
  bool is_forced_in_place_ = false;
  bool was_refused_ = false;
  uint64_t disturbances_ = 0;
  Instant ends_at_ = 0;
};

}  // namespace kvorum::sim
