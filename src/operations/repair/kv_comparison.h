#pragma once

#include <functional>

#include "node/recovery/hashes.h"
#include "operations/repair/options.h"
#include "operations/repair/parts.h"

namespace kvorum::repair {

/// etcd's corruption checks, for clusters with members that take no part in a Comparison: etcd, and Kvorum up
/// to 0.2. Compares the hashes of the keys, and acts as etcd does. On the scheduler's executor.
class KvComparison {
 public:
  KvComparison(const Options& options, const Parts& parts);

  /// `done` gets an error if this member's keys differ from another member's, no repair is possible, and no
  /// quorum backs this member.
  void BeforeServing(absl::AnyInvocable<void(absl::Status)> done);

 private:
  using Done = absl::AnyInvocable<void(const recovery::KvVerdict&)>;
  void Compare(Done done);
  void QueryMembers(const mvcc::HashResult& own, Done done);
  void RunOnLeader(maintenance::Scheduler::Done done);

  const Parts parts_;
  member::Member& member_;
};

}  // namespace kvorum::repair
