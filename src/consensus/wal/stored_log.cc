#include "consensus/wal/stored_log.h"

#include <algorithm>

#include "base/file_state.h"
#include "base/status.h"

namespace kvorum::wal {

absl::StatusOr<std::vector<raft::Entry>> StoredLog::Entries(raft::Index low, raft::Index high,
                                                            uint64_t max_bytes) const {
  if (low >= high || !locations_.Has(low)) return MemoryStorage::Entries(low, high, max_bytes);
  absl::StatusOr<std::vector<raft::Entry>> read =
      locations_.Read(env_, low, std::min(high, locations_.end()), max_bytes);
  if (!read.ok()) return AbsentIsCorrupt(read.status());
  const bool reaches_end = read->back().index + 1 == locations_.end();
  KVORUM_ASSIGN_OR_RETURN(
      std::vector<raft::Entry> entries,
      MemoryStorage::Entries(low, reaches_end ? high : low + read->size(), raft::kNoLimit));
  for (size_t i = 0; i < read->size(); ++i) {
    if (!entries[i].data.is_null()) continue;
    entries[i].data = std::move((*read)[i].data);
    entries[i].attachment = std::move((*read)[i].attachment);
  }
  return entries;
}

}  // namespace kvorum::wal
