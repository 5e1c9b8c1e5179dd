#pragma once

#include "maintenance/scheduler.h"
#include "member/member.h"

namespace kvorum::repair {

/// What the classes of this folder work with. All borrowed.
struct Parts {
  member::Member* member = nullptr;
  backend::Backend* backend = nullptr;
  maintenance::Scheduler* scheduler = nullptr;  ///< not started yet
  Executor* executor = nullptr;                 ///< the scheduler's
  Executor* background = nullptr;               ///< may wait for the disk
  Env* env = nullptr;
  Logger* logger = nullptr;
  metrics::Registry* metrics = nullptr;

  /// On the executor.
  void Publish(bool health::Integrity::*flag, bool value) const {
    health::Integrity integrity = member->condition().integrity;
    integrity.*flag = value;
    member->SetIntegrity(integrity);
  }
};

}  // namespace kvorum::repair
