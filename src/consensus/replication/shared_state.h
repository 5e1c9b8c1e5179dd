#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "base/clock.h"
#include "consensus/raft/types.h"

namespace kvorum::replication {

/// State that a member's threads share without a lock. Each field has one writer.
struct SharedState {
  // Written by StatePublisher.
  std::atomic<uint64_t> leader{0};
  std::atomic<uint64_t> term{0};
  std::atomic<uint64_t> vote{0};
  std::atomic<uint64_t> committed{0};
  std::atomic<raft::Role> role{raft::Role::kFollower};
  /// The later of the log's end and min_log_end. The index is written first, and must be read last.
  std::atomic<uint64_t> last_index{0};
  std::atomic<uint64_t> last_term{0};
  /// See RaftLog::membership_index. Written before the log's end, and must be read afterwards.
  std::atomic<uint64_t> membership_index{0};
  std::atomic<uint64_t> acked_index{0};  ///< see AckedIndexes
  std::atomic<bool> is_refilling{false};
  /// The current term if this member leads and has no other voters or learners. Otherwise 0.
  std::atomic<uint64_t> lone_leader_term{0};
  /// The commit index when `lone_leader_term` was set. Written first.
  std::atomic<uint64_t> lone_from{0};
  /// When this member was last elected; zero if never.
  std::atomic<MonotonicTime> elected_at{MonotonicTime()};
  /// When the last known leader was lost; zero if never.
  std::atomic<MonotonicTime> leader_lost_at{MonotonicTime()};
  /// When the last known leader became known.
  std::atomic<WallTime> leader_since{WallTime()};

  // Written by the state machine.
  std::atomic<uint64_t> applied{0};
  /// The term of that entry; written before `applied`.
  std::atomic<uint64_t> applied_term{0};
  /// The term of the last applied empty entry, with which a leader starts a term.
  std::atomic<uint64_t> applied_leader_term{0};

  // Set by any thread on a fatal error; never reset.
  std::atomic<bool> failed{false};

  bool is_leader() const { return role.load(std::memory_order_acquire) == raft::Role::kLeader; }

  /// Whether the leader that this member follows has committed an entry in its term. A member that cannot
  /// campaign, such as a learner, keeps following a leader that is gone.
  bool FollowsWorkingLeader() const {
    return leader.load(std::memory_order_acquire) != 0 && !is_refilling.load(std::memory_order_acquire) &&
           applied_term.load(std::memory_order_acquire) == term.load(std::memory_order_acquire);
  }

  /// Whether a local read is linearizable without a confirmation.
  ///
  /// A sole member commits alone and acknowledges only applied writes, so the store has every write
  /// acknowledged since `lone_from`. Writes that former members acknowledged were committed by then, and are
  /// applied. Learners count as members, because a learner may apply a promotion and later entries before
  /// this member does. Writes from earlier terms and processes precede the term's first entry, which is
  /// applied. No other member can be elected without this member's vote, and `lone_leader_term` is cleared
  /// before a vote is sent.
  bool ReadsAreConfirmed() const {
    const uint64_t lone = lone_leader_term.load(std::memory_order_acquire);
    return lone != 0 && applied_leader_term.load(std::memory_order_acquire) == lone &&
           applied.load(std::memory_order_acquire) >= lone_from.load(std::memory_order_acquire);
  }
};

}  // namespace kvorum::replication
