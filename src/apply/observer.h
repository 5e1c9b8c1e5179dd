#pragma once

#include "base/clock.h"
#include "base/ids.h"
#include "cluster/cluster.h"
#include "raft/types.h"

namespace kvorum::apply {

/// Who has to follow what the log made of a State. Called by the writer, when the change is there; must
/// return at once.
class Observer {
 public:
  virtual ~Observer() = default;

  /// An alarm went on or off.
  virtual void OnAlarms() {}
  /// Users, roles or permissions changed, or whether they count.
  virtual void OnPermissions() {}
  /// The cluster's version changed, or what this member is in it.
  virtual void OnCluster() {}
  /// The members may have other abilities in common than before, or the cluster uses others.
  virtual void OnAbilities() {}

  // Another member came, has other peer URLs, or went.
  virtual void OnPeerAdded(const cluster::Member& /*peer*/) {}
  virtual void OnPeerUrls(const cluster::Member& /*peer*/) {}
  virtual void OnPeerRemoved(MemberId /*peer*/) {}
  /// This member went.
  virtual void OnRemoved() {}

  /// The store has a compaction to run.
  virtual void OnCompaction() {}
  /// See DigestRequest.
  virtual void OnDigestRequest(uint64_t /*index*/) {}
  /// The leader says in the entry at `index` at which time keys of the v2 API end.
  virtual void OnV2Time(raft::Index /*index*/, WallTime /*time*/) {}
  /// A write does not fit: the NOSPACE alarm is to be proposed. Called once until Quota::RaiseEnded; on any
  /// thread.
  virtual void OnQuotaExceeded() {}
};

}  // namespace kvorum::apply
