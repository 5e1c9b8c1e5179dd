#pragma once

#include "sim/disk_faults.h"
#include "sim/stage.h"

namespace kvorum::sim {

/// Checks that a cluster goes on while a minority of its members is sick, in runs that have no other faults:
/// it answers linearizable reads, the log grows, and a member that hangs neither leads nor calls itself well.
class ProgressCheck {
 public:
  ProgressCheck(Stage* stage, const DiskFaults* disks) : stage_(*stage), disks_(*disks) {}

  /// `time_to_notice`: what a fault may take before an election begins.
  void Begin(Instant time_to_notice = 0);
  void End() { over_ = true; }

 private:
  void Look();
  void Probe(Node& node);
  void Complain(std::string what);

  Stage& stage_;
  const DiskFaults& disks_;
  Instant longest_pause_ = 0;
  Instant last_read_ = 0;
  Instant last_write_ = 0;
  bool over_ = false;
};

}  // namespace kvorum::sim
