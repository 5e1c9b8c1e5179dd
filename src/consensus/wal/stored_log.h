#pragma once

#include <utility>
#include <vector>

#include "consensus/raft/storage.h"
#include "consensus/wal/entry_locations.h"

namespace kvorum::wal {

/// A log that was read with EntryData::kLeaveOnDisk, for the startup of a member. Terms and indexes are in
/// memory. `Entries` reads the WAL, so it waits for the disk, can fail, and may return fewer entries than
/// `max_bytes` allows. Not thread-safe.
class StoredLog final : public raft::MemoryStorage {
 public:
  /// Borrows `env`. The caller appends the entries that belong to `locations`. Entries that replace those
  /// must have data.
  StoredLog(Env* env, EntryLocations locations) : env_(*env), locations_(std::move(locations)) {}

  absl::StatusOr<std::vector<raft::Entry>> Entries(raft::Index low, raft::Index high,
                                                   uint64_t max_bytes) const override;

 private:
  Env& env_;
  const EntryLocations locations_;
};

}  // namespace kvorum::wal
