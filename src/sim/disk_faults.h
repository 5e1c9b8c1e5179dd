#pragma once

#include "sim/admin.h"
#include "sim/stage.h"

namespace kvorum::sim {

/// What is done to disks and to the files on them. Each of what a member may not survive is done only as far
/// as the fault model (plan.h) owes a recovery.
class DiskFaults {
 public:
  DiskFaults(Stage* stage, Admin* admin)
      : stage_(*stage), admin_(*admin), scheduler_(stage->scheduler()), random_(scheduler_.chance()) {}

  /// The next sync fails.
  void FailSync();
  /// No room is left, for a while.
  void Fill();
  /// A machine's disk is gone, and perhaps another's.
  void Lose();
  /// Bits of a file at rest flip.
  void Flip();
  /// A value is read with a wrong checksum, once.
  void DamageValue();
  /// A machine starts with the database as it was some time ago.
  void SetBackDatabase();
  /// The log is gone, the database is there.
  void LoseLog();
  /// A machine starts under its old name with an empty disk.
  void Empty();
  /// A machine starts with its whole disk as it was some time ago.
  void SetBack();
  /// A record of a running member's database is damaged for good.
  void Rot();
  /// The disk or the apply thread of a machine hangs, until another one's does or the faults end.
  void Hang();
  /// The machine that hangs, and since when.
  const Node* hanging() const { return hanging_; }
  Instant hanging_since() const { return hanging_since_; }
  /// All disks work and have room.
  void End();

 private:
  /// Whether each other machine knows that the log of `node` has reached beyond `index`.
  bool AllHaveSeen(const Node& node, uint64_t index) const;
  void EndHang();

  Stage& stage_;
  Admin& admin_;
  Scheduler& scheduler_;
  Random& random_;
  Node* hanging_ = nullptr;
  Instant hanging_since_ = 0;
};

}  // namespace kvorum::sim
