#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "consensus/raft/storage.h"

namespace kvorum::replication {

/// The end of a stored log, in memory.
struct RecentEntries {
  std::unique_ptr<raft::MemoryStorage> log;
  uint64_t applied_bytes = 0;  ///< the MemoryBytes of the applied entries in `log`
};

/// Loads what a member needs to run: the entries that are not both applied and known to be committed, and up
/// to `max_bytes` of those before, for followers. If older entries are left out, the result has a snapshot
/// without data in their place. Errors: those of `stored`.
absl::StatusOr<RecentEntries> LoadRecentEntries(const raft::Storage& stored, raft::Index applied,
                                                uint64_t max_bytes);

}  // namespace kvorum::replication
