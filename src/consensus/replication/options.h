#pragma once

#include <chrono>
#include <cstdint>

#include "base/memory_budget.h"
#include "consensus/wal/wal_format.h"

namespace kvorum::replication {

/// Raft's timeouts, and how much of the log stays in memory.
struct Options {
  std::chrono::nanoseconds heartbeat_interval = std::chrono::milliseconds(100);
  std::chrono::nanoseconds election_timeout = std::chrono::milliseconds(1000);
  bool initial_election_tick_advance = true;
  bool pre_vote = true;
  /// The member serves clients as a learner. A learner never campaigns, so must forget an unreachable leader.
  bool serves_as_learner = false;
  uint64_t snapshot_catchup_entries = 5'000;
  /// A snapshot is due after this many bytes of entries. wal::MaxLogBytes relies on that.
  uint64_t snapshot_bytes = wal::kSegmentSizeBytes;
  MemoryBudget memory;

  /// How long a request may take: 5 s and twice the election timeout.
  std::chrono::nanoseconds request_timeout() const { return std::chrono::seconds(5) + 2 * election_timeout; }
};

}  // namespace kvorum::replication
