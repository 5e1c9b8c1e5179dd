#pragma once

#include <functional>

#include "sim/autopilot/fleet.h"
#include "sim/autopilot/status_check.h"
#include "sim/monitors/progress_check.h"

namespace kvorum::sim {

/// Lets one voter of a cluster that runs itself fail, and keeps it so until the cluster is at full strength
/// without it; then the next one. Meanwhile the standby may die, or a person may stop whom the status allows,
/// or remove another voter. In between, two followers may lose sight of each other.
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
    kSilence,
    kRefusals,
    kDeaf,
    kMute,
    kFullLink
  };

  /// Unless the outage is over by then.
  void Later(Instant delay, std::function<void()> step);
  Node& AnyMember(bool voter);
  void Strike();
  void SeparateFollowers();
  void Break(Kind kind);
  void CutOff(bool in, bool out, Network::Trouble trouble);
  void Crash();
  void StopForAWhile(Node& node);
  void CheckStatus();
  void StopWhomStatusAllows();
  void RemoveAnotherVoter();
  void AwaitStrength();
  void Mend();

  Stage& stage_;
  Scheduler& scheduler_;
  Fleet& machines_;
  const FleetCheck& fleet_;
  ProgressCheck& progress_;
  StatusCheck& status_;
  uint64_t outage_ = 0;     // rises when one ends
  Node* victim_ = nullptr;  // null between outages
  Instant struck_at_ = 0;
  Instant due_ = 0;  // full strength
  bool is_removing_ = false;
  bool is_over_ = false;
};

}  // namespace kvorum::sim
