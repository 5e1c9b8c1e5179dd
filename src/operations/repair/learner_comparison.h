#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "node/recovery/learner_hashes.h"
#include "operations/repair/options.h"
#include "operations/repair/parts.h"

namespace kvorum::repair {

class ShadowEvidence;

/// On a shadow, and on a learner beside etcd, regularly compares the hash of the keys with one voter's.
/// Raises no alarm and starts no repair, but publishes health::Integrity::differs_from_voter. On the
/// scheduler's executor.
class LearnerComparison {
 public:
  /// `evidence` is borrowed, and null unless the member is a shadow.
  LearnerComparison(const Options& options, const Parts& parts, ShadowEvidence* evidence);

 private:
  struct Round {
    maintenance::Scheduler::Done done;
    cluster::Member voter{};
    recovery::KvHash own{};
    int lagging_answers = 0;
    std::optional<recovery::HashVerdict> difference{};  ///< the first answer, while the voter is asked again
    std::chrono::nanoseconds cost{0};                   ///< the time that the voter has taken to respond
  };

  void Tick();
  void Run(maintenance::Scheduler::Done done);
  void ChooseVoter();
  void HashOwn(int64_t revision, std::function<void()> then);
  void AskVoter();
  void OnAnswer(const absl::StatusOr<mvcc::HashResult>& answer);
  void Compare(const absl::StatusOr<mvcc::HashResult>& answer);
  void Judge(const recovery::HashVerdict& verdict);
  void End(const recovery::HashVerdict& verdict);
  void Publish(bool differs);
  MonotonicTime now() const { return parts_.executor->clock().Now(); }

  const Parts parts_;
  member::Member& member_;
  ShadowEvidence* const evidence_;
  const std::chrono::nanoseconds interval_;  // 0: see recovery::DefaultInterval
  metrics::Gauge& differs_gauge_;
  const std::function<void()> make_due_;

  bool differs_ = false;
  int skipped_hashes_ = 0;  // since the last comparison
  uint64_t snapshot_index_ = 0;
  std::optional<MonotonicTime> due_at_;  // empty before the first tick, and MonotonicTime::max() in a round
  MemberId previous_voter_;
  Round round_;
};

}  // namespace kvorum::repair
