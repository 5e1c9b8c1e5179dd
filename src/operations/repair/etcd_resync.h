#pragma once

#include <string>
#include <vector>

#include "operations/repair/database_copy.h"
#include "operations/repair/parts.h"

namespace kvorum::repair {

/// Gets an outvoted member a snapshot from an etcd leader. Replaying the log would repeat the difference, and
/// etcd sends a snapshot only for entries that it has compacted. So the member copies its database, takes no
/// more entries, and proposes empty entries until the leader has compacted its log. On the scheduler's
/// executor.
class EtcdResync {
 public:
  /// The old database goes into `directory`.
  EtcdResync(const Parts& parts, std::string directory);

  /// Continues until Stop. `majority`: see recovery::EtcdVerdict.
  void Start(std::vector<MemberId> majority);
  void Stop();
  bool is_running() const { return !majority_.empty(); }

 private:
  enum class Copy : uint8_t { kMissing, kRunning, kDone };

  void Step();
  /// etcd refuses all writes while it has a backlog of 5,000 entries, so each step waits for etcd's voters.
  void ProbeBacklog(const cluster::Member& etcd);
  void KeepDatabase();
  /// Logs each new reason once.
  void Await(const std::string& reason);

  const Parts parts_;
  member::Member& member_;
  const std::string directory_;
  DatabaseCopy writer_;

  std::vector<MemberId> majority_;
  Executor::TimerId timer_ = 0;
  uint64_t snapshot_index_ = 0;  // see member::AppliedTrace::Events, at the start
  Copy copy_ = Copy::kMissing;
  size_t proposed_ = 0;
  int pending_probes_ = 0;
  bool is_etcd_keeping_up_ = true;  // by the last probes
  std::string awaited_;
};

}  // namespace kvorum::repair
