#pragma once

#include "member/member.h"

namespace kvorum::member {

/// The store itself, past the gate for clients' reads: for the simulator and for tests, which compare what
/// members have. Nothing that answers a client includes this (tests/house).
class Inspect {
 public:
  static mvcc::Store& Store(Member& member) { return *member.reads().store_; }
  /// Stops the process if an invariant does not hold. REQUIRES: no task of the Raft thread is running
  static void CheckReplication(Member& member) { member.CheckReplication(); }
};

}  // namespace kvorum::member
