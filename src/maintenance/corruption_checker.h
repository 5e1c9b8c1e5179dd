#pragma once

#include <vector>

#include "health/ask_others.h"
#include "member/member.h"

namespace kvorum::maintenance {

/// Compares hashes of the store with the other members', and raises the CORRUPT alarm for those that differ
/// (docs/reference/peer-protocol.md, "/members/hashkv"; docs/reference/backend-schema.md, "Hash"). To be used
/// on its executor only, one check at a time.
class CorruptionChecker {
 public:
  using Done = absl::AnyInvocable<void()>;

  /// Borrows everything. `calls` is null if nobody can be asked.
  CorruptionChecker(member::Member* member, member::PeerCalls* calls, Executor* executor, Logger* logger)
      : member_(*member), calls_(calls), executor_(*executor), logger_(*logger) {}

  // On the leader.
  void CheckStore(Done done);
  void CheckCompactions(Done done);

  /// Before a member with data begins. Error: Aborted where another one has other data at the same revision.
  void CheckInitially(absl::AnyInvocable<void(absl::Status)> done);

 private:
  using Hash = mvcc::HashResult;
  using HashDone = absl::AnyInvocable<void(absl::StatusOr<Hash>)>;

  /// One periodic check.
  struct StoreCheck {
    Hash before;
    health::Answers<Hash> peers;
    Hash after;
  };

  MonotonicTime Deadline() const { return executor_.clock().Now() + timeout(); }
  std::chrono::nanoseconds timeout() const { return member_.options().request_timeout(); }
  /// The store's hash as of now, on the executor.
  void HashHere(HashDone done);
  void HashThere(int64_t revision, absl::AnyInvocable<void(health::Answers<Hash>)> done);
  absl::Status CompareInitially(const Hash& here, const health::Answers<Hash>& peers) const;
  void LogInitialDifference(std::string_view message, const Hash& here, MemberId id, const Hash& there) const;

  void ConfirmPeriodic(StoreCheck check);
  void JudgePeriodic(const StoreCheck& check);
  /// Whether the member's answer contradicts this leader's data.
  bool Contradicts(const StoreCheck& check, MemberId id, const Hash& peer) const;
  void FailPeriodic(const absl::Status& status);

  void CheckCompaction(std::vector<Hash> hashes, size_t next);
  /// Whether no older compaction needs to be looked at.
  bool JudgeCompaction(const Hash& here, const health::Answers<Hash>& peers);
  void LogCompactionDifference(const Hash& here, const std::vector<MemberId>& members, uint32_t hash,
                               bool quorum) const;
  void EndCompactions(size_t checked);

  /// `member` 0: it is not known whose data are wrong.
  void RaiseAlarm(MemberId member);

  void End() { std::exchange(done_, nullptr)(); }

  member::Member& member_;
  member::PeerCalls* const calls_;
  Executor& executor_;
  Logger& logger_;
  Done done_;                 // of the check that is under way
  int64_t last_checked_ = 0;  // the newest compaction that all members agree on
};

}  // namespace kvorum::maintenance
