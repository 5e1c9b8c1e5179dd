#pragma once

#include <functional>

#include "sim/autopilot/fleet.h"
#include "sim/autopilot/status_check.h"
#include "sim/monitors/progress_check.h"

namespace kvorum::sim {

/// Fails one voter at a time, until autopilot has replaced that voter. During an outage, the standby may
/// fail, or an operator may stop a member that the status says is safe to stop, or remove another voter.
/// Between outages, the followers may be partitioned from each other.
class Outages {
 public:
  /// All borrowed.
  Outages(Stage* stage, Fleet* fleet, ProgressCheck* progress, StatusCheck* status)
      : stage_(*stage),
        scheduler_(stage->scheduler()),
        machines_(*fleet),
        fleet_(fleet->check()),
        progress_(*progress),
        status_(*status) {}

  void Begin();
  void End();

 private:
  enum class Kind : uint8_t {
    kPowerOff,
    kKilled,
    kCrashLoop,
    kFrozen,
    kDiskHangs,
    kDropsAll,
    kRefusals,
    kDropsInbound,
    kDropsOutbound,
    kFullLink
  };

  /// Runs `step` after `delay`, unless the outage has ended.
  void Later(Instant delay, std::function<void()> step);
  Node& AnyMember(bool voter);
  void Strike();
  void SeparateFollowers();
  void Break(Kind kind);
  void CutOff(bool in, bool out, Network::Trouble trouble);
  void Crash();
  void StopTemporarily(Node& node);
  void CheckStatus();
  void StopMemberIfSafe();
  void RemoveAnotherVoter();
  void AwaitReplacement();
  void Repair();

  Stage& stage_;
  Scheduler& scheduler_;
  Fleet& machines_;
  const FleetCheck& fleet_;
  ProgressCheck& progress_;
  StatusCheck& status_;
  uint64_t outage_ = 0;     // incremented at the end of each outage
  Node* victim_ = nullptr;  // null between outages
  Instant failed_at_ = 0;
  Instant due_ = 0;  // the deadline for the replacement
  bool is_removing_ = false;
  bool is_over_ = false;
};

}  // namespace kvorum::sim
