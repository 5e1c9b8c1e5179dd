#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "base/clock.h"
#include "raft/types.h"

namespace kvorum::replication {

/// What the parts of one member show each other and the outside without a lock. Each field has one writer.
struct SharedState {
  // Written by StatePublisher.
  std::atomic<uint64_t> leader{0};
  std::atomic<uint64_t> term{0};
  std::atomic<uint64_t> vote{0};
  std::atomic<uint64_t> committed{0};
  std::atomic<raft::Role> role{raft::Role::kFollower};
  /// The end of the log, or its min_log_end if that is further. The index is written first, and to be read
  /// last.
  std::atomic<uint64_t> last_index{0};
  std::atomic<uint64_t> last_term{0};
  std::atomic<uint64_t> acked_index{0};  ///< see AckedIndexes
  std::atomic<bool> is_refilling{false};
  /// The term in which this member leads and is the only one, without learners; 0: it does not.
  std::atomic<uint64_t> lone_leader_term{0};
  /// What was committed when that began; written before it.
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
  /// The term of the last empty entry applied, the first of its term's leader.
  std::atomic<uint64_t> applied_leader_term{0};
  std::atomic<bool> is_restored{false};  ///< see recovery::Position

  // Written by whoever sees it first; never reset.
  std::atomic<bool> failed{false};

  bool is_leader() const { return role.load(std::memory_order_acquire) == raft::Role::kLeader; }

  /// Whether the leader that this member follows has committed an entry in its term. A member that cannot
  /// campaign, such as a learner, keeps following a leader that is gone.
  bool FollowsWorkingLeader() const {
    return leader.load(std::memory_order_acquire) != 0 && !is_refilling.load(std::memory_order_acquire) &&
           applied_term.load(std::memory_order_acquire) == term.load(std::memory_order_acquire);
  }

  /// True where a read may be answered from the store at once.
  ///
  /// Such a read is linearizable. As the only member this one commits alone, and a write is acknowledged only
  /// after it was applied here: the store has every write that was acknowledged since then. What others
  /// acknowledged before they left was committed by then, and is applied. A learner is one who may
  /// acknowledge: it may have applied its promotion, and what was committed behind it, before this member
  /// has. Writes of earlier terms and runs lie in the log before the term's first entry, which was applied.
  /// Nobody else can have become leader without this member's vote, and the term is cleared before a vote
  /// leaves.
  bool ReadsAreConfirmed() const {
    const uint64_t lone = lone_leader_term.load(std::memory_order_acquire);
    return lone != 0 && applied_leader_term.load(std::memory_order_acquire) == lone &&
           applied.load(std::memory_order_acquire) >= lone_from.load(std::memory_order_acquire);
  }
};

}  // namespace kvorum::replication
