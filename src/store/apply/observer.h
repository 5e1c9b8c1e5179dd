#pragma once

#include "base/clock.h"
#include "base/ids.h"
#include "consensus/raft/types.h"
#include "store/cluster/cluster.h"

namespace kvorum::apply {

/// Notified after each change to a State. Called on the apply thread; must not block.
class Observer {
 public:
  virtual ~Observer() = default;

  /// An alarm was raised or disarmed.
  virtual void OnAlarms() {}
  /// Users, roles or permissions changed, or authentication was enabled or disabled.
  virtual void OnPermissions() {}
  /// The cluster's version, settings or history ID, or a member's role, may have changed.
  virtual void OnCluster() {}
  /// The members' common capabilities, or the enabled ones, may have changed.
  virtual void OnAbilities() {}

  virtual void OnPeerAdded(const cluster::Member& /*peer*/) {}
  virtual void OnPeerUrls(const cluster::Member& /*peer*/) {}
  virtual void OnPeerRemoved(MemberId /*peer*/) {}
  /// The local member was removed.
  virtual void OnRemoved() {}

  /// The store has a compaction to run.
  virtual void OnCompaction() {}
  /// See DigestRequest.
  virtual void OnDigestRequest(uint64_t /*index*/) {}
  /// The entry contains the leader's time, by which v2 keys expire.
  virtual void OnV2Time(const raft::Entry& /*entry*/, WallTime /*time*/) {}
  /// The observer must propose the NOSPACE alarm. Called on any thread, once until Quota::RaiseEnded.
  virtual void OnQuotaExceeded() {}
};

}  // namespace kvorum::apply
