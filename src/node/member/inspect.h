#pragma once

#include "node/member/member.h"

namespace kvorum::member {

/// Direct access to the store, without permission checks, for the simulator and tests. Code that serves
/// clients must not include this header (checked by tests/house).
class Inspect {
 public:
  static mvcc::Store& Store(Member& member) { return *member.reads().store_; }
  /// Stops the process if an invariant does not hold. REQUIRES: no task of the Raft thread is running
  static void CheckReplication(Member& member) { member.CheckReplication(); }
};

}  // namespace kvorum::member
