#pragma once

#include "sim/disk_faults.h"
#include "sim/stage.h"

namespace kvorum::sim {

/// Checks that a cluster stays available while a minority is unhealthy, in runs without other faults.
/// Linearizable reads and writes must succeed, and a stalled member must report the stall and stop leading.
class ProgressCheck {
 public:
  ProgressCheck(Stage* stage, const DiskFaults* disks) : stage_(*stage), disks_(*disks) {}

  /// `time_to_notice` is the longest time from a fault to the start of an election.
  void Begin(Instant time_to_notice = 0);
  void End() { over_ = true; }

 private:
  void Poll();
  void Probe(Node& node);
  void Fail(std::string violation);

  Stage& stage_;
  const DiskFaults& disks_;
  Instant max_pause_ = 0;
  Instant last_read_ = 0;
  Instant last_write_ = 0;
  bool over_ = false;
};

}  // namespace kvorum::sim
