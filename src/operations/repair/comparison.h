#pragma once

#include <functional>
#include <map>

#include "operations/repair/options.h"
#include "operations/repair/parts.h"

namespace kvorum::repair {

/// Finds data that is wrong despite valid checksums. A member proposes a Raft log entry; all members hash
/// their state at that entry (member::Digests), and compare the result with the others' reports. The CORRUPT
/// alarm stops the whole cluster, and so is raised only with etcd's flags, for a mismatch that no repair
/// resolves. Runs on the scheduler's executor.
class Comparison {
 public:
  struct Outcomes {
    std::function<void(const absl::Status&)> on_outvoted;
    std::function<void(uint64_t index)> on_confirmed;  ///< see recovery::DigestVerdict
  };
  Comparison(const Options& options, const Parts& parts, Outcomes outcomes);

  /// Compares, unless nothing has changed since the members last agreed.
  void AfterScrub();
  /// Compares, and calls `ready` once this member is not outvoted and has no unresolved hash mismatch.
  void BeforeServing(absl::AnyInvocable<void()> ready);

 private:
  struct Round {
    maintenance::Scheduler::Done done;
    MonotonicTime began{};
    uint64_t from_index = 0;      ///< older digests belong to another round
    bool is_inconclusive = true;  ///< hashes were requested, but none could be compared
    bool is_second = false;       ///< the round before has found a mismatch
  };

  /// Schedules a round, unless another member has started one since the last call.
  void RequestRound();
  void Tick();
  void CheckCompaction();
  void ReviewMismatches();
  void Run(maintenance::Scheduler::Done done);
  void ProposeDigest();
  void AwaitOwn();
  void AwaitOthers(health::Digest own, MonotonicTime deadline);
  void Judge(const health::ClusterHealth& health, const health::Digest& own);
  void PublishMismatch();
  void End();
  /// Calls `again` after a pause that grows with the round.
  void RetryLater(absl::AnyInvocable<void()> again);
  MonotonicTime now() const { return parts_.executor->clock().Now(); }

  const Parts parts_;
  member::Member& member_;
  const Outcomes outcomes_;
  const bool raises_alarm_;
  metrics::Gauge& mismatch_gauge_;
  const std::function<void()> make_due_;

  Round round_;
  bool is_requested_ = false;
  bool peer_has_requested_ = false;  // by another member
  int64_t checked_compaction_;
  bool checks_compaction_ = false;  // the next round to end logs the compaction check
  absl::AnyInvocable<void()> ready_;
  int inconclusive_rounds_ = 0;  // while `ready_` waits
  uint64_t judged_index_ = 0;
  uint64_t agreed_index_ = 0;
  /// The voters with an unresolved hash mismatch, and the repair count of each at that time.
  std::map<MemberId, uint64_t> mismatched_voters_;
};

}  // namespace kvorum::repair
