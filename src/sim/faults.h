#pragma once

#include <functional>

#include "sim/admin.h"
#include "sim/autopilot/fleet.h"
#include "sim/autopilot/outages.h"
#include "sim/autopilot/status_check.h"
#include "sim/disk_faults.h"
#include "sim/mistakes/forks.h"
#include "sim/monitors/progress_check.h"
#include "sim/stage.h"
#include "sim/storage/odd_entries.h"
#include "sim/upgrades.h"
#include "sim/upkeep.h"

namespace kvorum::sim {

/// What is done to the machines of a stage, as its plan says, until it ends. The fault model stands in
/// plan.h.
class Faults {
 public:
  Faults(Stage* stage, Admin* admin, Fleet* fleet, Upgrades* upgrades)
      : stage_(*stage),
        admin_(*admin),
        fleet_(*fleet),
        upgrades_(*upgrades),
        disks_(stage, admin),
        upkeep_(stage) {}

  void Begin();
  /// Undoes what goes on: from now on everything works.
  void End();

 private:
  /// `fault` about every `mean`, until the faults end.
  void Recurring(Instant mean, std::function<void()> fault);
  void Pause();
  void Terminate();
  void Slow();
  void ChangeAbilities();
  void JumpClock();
  void Cut();
  void CutOff(const Node& alone, bool in, bool out, Network::Trouble trouble = Network::Trouble::kDrops);
  void ReuseAddress();
  void Split();
  void HealLater();
  void ProposeOddEntry();
  /// At a rare moment of the member's.
  void MaybeKillSoon(MemberId id);

  Stage& stage_;
  Admin& admin_;
  Fleet& fleet_;
  Upgrades& upgrades_;
  DiskFaults disks_;
  Upkeep upkeep_;
  Forks forks_{&stage_, &admin_};
  ProgressCheck progress_{&stage_, &disks_};
  StatusCheck status_{&stage_};
  Outages outages_{&stage_, &fleet_, &progress_, &status_};
  OddEntries odd_entries_{&stage_.scheduler().chance()};
  bool over_ = false;
};

}  // namespace kvorum::sim
