#pragma once

#include <atomic>

#include "node/member/applied_trace.h"
#include "node/member/client_hold.h"

namespace kvorum::member {

/// The state that a member shares with repair::EtcdComparison (docs/internals/architecture.md, "Beside
/// etcd"). Thread-safe.
struct BesideEtcd {
  /// The cluster has an etcd member. See Member::SetBesideEtcd.
  std::atomic<bool> is_active{false};
  /// The member takes no log entries, so that the leader has to send a snapshot.
  std::atomic<bool> awaits_snapshot{false};
  ClientHold hold;
  AppliedTrace trace;
};

}  // namespace kvorum::member
