#include "consensus/replication/recent_entries.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "base/status.h"
#include "consensus/replication/memory_log.h"

namespace kvorum::replication {

absl::StatusOr<RecentEntries> LoadRecentEntries(const raft::Storage& stored, raft::Index applied,
                                                uint64_t max_bytes) {
  KVORUM_ASSIGN_OR_RETURN(const raft::Storage::InitialState initial, stored.GetInitialState());
  RecentEntries recent{.log = std::make_unique<raft::MemoryStorage>()};
  const raft::Index end = stored.LastIndex() + 1;
  raft::Index first = std::clamp(std::min(applied, initial.hard_state.commit) + 1, stored.FirstIndex(), end);
  std::deque<std::vector<raft::Entry>> pages;
  if (first < end) {
    KVORUM_ASSIGN_OR_RETURN(pages.emplace_back(), stored.Entries(first, end, raft::kNoLimit));
  }
  // Sizes are unknown before reading, so the pages get shorter when one does not fit.
  for (const uint64_t page_entries : {256, 16, 1}) {
    while (first > stored.FirstIndex()) {
      const uint64_t count = std::min(page_entries, first - stored.FirstIndex());
      const uint64_t remaining_bytes = max_bytes - recent.applied_bytes;
      KVORUM_ASSIGN_OR_RETURN(std::vector<raft::Entry> page,
                              stored.Entries(first - count, first, remaining_bytes));
      if (page.size() < count || MemoryBytes(page) > remaining_bytes) break;
      recent.applied_bytes += MemoryBytes(page);
      pages.push_front(std::move(page));
      first = first - count;
    }
  }

  KVORUM_ASSIGN_OR_RETURN(raft::Snapshot snapshot, stored.GetSnapshot());
  if (first > stored.FirstIndex()) {
    snapshot.data = Bytes();
    snapshot.metadata.index = first - 1;
    KVORUM_ASSIGN_OR_RETURN(snapshot.metadata.term, stored.GetTerm(first - 1));
  }
  if (!snapshot.empty()) KVORUM_RETURN_IF_ERROR(recent.log->ApplySnapshot(std::move(snapshot)));
  recent.log->SetHardState(initial.hard_state);
  for (std::vector<raft::Entry>& page : pages) recent.log->Append(std::move(page));
  return recent;
}

}  // namespace kvorum::replication
