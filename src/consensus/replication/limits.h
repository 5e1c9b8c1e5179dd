#pragma once

#include <cstdint>

#include "base/memory_budget.h"

namespace kvorum::replication {

/// Divides the replication share of the memory budget. A limit is checked before an entry is added, so an
/// entry of any size gets through.
///
/// A member holds each entry once: the log, the WAL writer, the apply thread and the queues to peers share
/// its bytes. Entries that are not both applied and durable take up to twice `backlog_bytes`. Applied entries
/// take the rest of the share.
struct Limits {
  explicit Limits(const MemoryBudget& budget);

  /// With a larger backlog of entries that are not both applied and durable, a leader lets proposals wait.
  /// As many bytes of forwarded proposals may wait. A follower ignores appends at twice this backlog.
  uint64_t backlog_bytes;
  /// Entries that were sent to one follower and are not acknowledged.
  uint64_t in_flight_bytes;
  /// Entries in one message.
  uint64_t batch_bytes;
  /// Entries that the state machine has been given and has not applied.
  uint64_t applying_bytes;
  /// Applied entries that wait for the archive, in a copy of their own.
  uint64_t archive_bytes;
  /// Applied entries that stay in memory for followers. Older ones are read from the WAL.
  uint64_t applied_log_bytes;
};

}  // namespace kvorum::replication
