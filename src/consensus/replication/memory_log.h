#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "consensus/raft/storage.h"
#include "consensus/raft/types.h"
#include "consensus/replication/limits.h"

namespace kvorum::replication {

/// The contents of a Raft snapshot at `index`, where the in-memory log may be compacted.
struct SnapshotPoint {
  raft::Index index;
  raft::Term term;
  raft::ConfState conf_state;
  Bytes data;
  /// A new member must get a snapshot instead of the whole log, for example because the store has discarded
  /// old values.
  bool hides_start = false;
};

/// The memory that `entries` take, including their bookkeeping.
uint64_t MemoryBytes(std::span<const raft::Entry> entries);

/// The term of each entry, by the first index of that term.
struct Terms {
  /// REQUIRES: `index` is not before the first term
  raft::Term At(raft::Index index) const { return std::prev(by_first_index.upper_bound(index))->second; }

  std::map<raft::Index, raft::Term> by_first_index;
};

/// The entries that are available to followers: the catch-up entries, and those that lagging followers need.
/// Only the newest applied entries stay in memory. For older ones in the WAL, the class keeps terms and
/// sizes. On the Raft thread only.
class MemoryLog {
 public:
  MemoryLog(std::unique_ptr<raft::MemoryStorage> storage, uint64_t catch_up_entries,
            const MemoryBudget& budget);

  const raft::MemoryStorage& storage() const { return *storage_; }
  /// The MemoryBytes of the entries after `index`; approximate if those are not all in memory.
  uint64_t BytesAfter(raft::Index index) const { return totals_.back() - TotalAt(index); }

  void Append(std::vector<raft::Entry> entries);
  /// Replaces the whole log with the leader's snapshot.
  void Install(raft::Snapshot snapshot);

  /// Whether the entries after `index` are kept in the WAL.
  bool IsInWal(raft::Index index) const { return index >= wal_after_; }
  bool IsInMemory(raft::Index index) const { return index + 1 >= storage_->FirstIndex(); }
  const Terms& terms() const { return terms_; }
  /// The MemoryBytes of all entries that were ever appended.
  uint64_t total_bytes() const { return totals_.back(); }

  /// The entries that followers need.
  struct Demand {
    std::optional<raft::Index> after{};  ///< the entries after this index
    uint64_t max_bytes = UINT64_MAX;     ///< limits the size of those entries
  };
  /// Drops the entries that no follower needs. REQUIRES: all entries up to `point` are applied
  void Compact(const SnapshotPoint& point, const Demand& demand);

 private:
  uint64_t TotalAt(raft::Index index) const;
  void Count(const raft::Entry& entry);
  void Reset();
  void ReleaseWal(raft::Index unneeded, uint64_t min_total);

  const std::unique_ptr<raft::MemoryStorage> storage_;
  const uint64_t catch_up_entries_;
  const MemoryBudget budget_;

  /// The running sum of MemoryBytes at each index of `storage_`, from the one before its first entry on.
  std::deque<uint64_t> totals_;
  /// The same at some earlier indexes.
  std::map<raft::Index, uint64_t> earlier_totals_;
  raft::Index wal_after_;
  Terms terms_;
};

}  // namespace kvorum::replication
