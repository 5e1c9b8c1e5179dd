#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/clock.h"
#include "raft/storage.h"
#include "raft/types.h"
#include "replication/limits.h"

namespace kvorum::replication {

/// A point at which the log in memory may be cut: what a raft snapshot at `index` says.
struct SnapshotPoint {
  raft::Index index;
  raft::Term term;
  raft::ConfState conf_state;
  Bytes data;
};

/// The memory that `entries` take, including their bookkeeping.
uint64_t MemoryBytes(std::span<const raft::Entry> entries);

/// The log in memory and how much of it is kept: for followers that are connected but behind what they still
/// need, and always the catch-up entries, but never more applied bytes than `Limits` allows. Not thread-safe:
/// the raft loop's own.
class MemoryLog {
 public:
  MemoryLog(std::unique_ptr<raft::MemoryStorage> storage, uint64_t catch_up_entries, const Limits& limits);

  const raft::MemoryStorage& storage() const { return *storage_; }
  /// The MemoryBytes of the entries after `index`.
  uint64_t BytesAfter(raft::Index index) const { return totals_.back() - TotalAt(index); }

  void Append(std::vector<raft::Entry> entries);
  /// What came from the leader in the place of everything.
  void Install(raft::Snapshot snapshot);

  /// A snapshot up to `index` is on its way to `follower`, who will go on from there.
  void Pin(raft::NodeId follower, raft::Index index, bool was_outrun = false);
  /// It arrived: the follower gets until `deadline` to ask for what comes next.
  void ArrivedAt(raft::NodeId follower, MonotonicTime deadline);
  /// Whether the entries after the snapshot for `follower` were dropped while it was on its way.
  bool HasOutrun(raft::NodeId follower) const;
  void Unpin(raft::NodeId follower) { pins_.erase(follower); }
  void UnpinAll() { pins_.clear(); }

  /// Who else has the log.
  struct Followers {
    bool any = false;
    /// The first entry that a connected follower does not have, where the log still has it.
    std::optional<raft::Index> needed;
  };
  /// Everything up to the point is in the database: drops what nobody will ask for.
  void Compact(const SnapshotPoint& point, const Followers& followers, MonotonicTime now);

 private:
  uint64_t TotalAt(raft::Index index) const;
  void Count(const raft::Entry& entry) { totals_.push_back(totals_.back() + MemoryBytes({&entry, 1})); }

  const std::unique_ptr<raft::MemoryStorage> storage_;
  const uint64_t catch_up_entries_;
  const Limits limits_;

  /// The running sum of MemoryBytes at each index of `storage_`, from the one before its first entry on.
  std::deque<uint64_t> totals_{0};

  struct Kept {
    raft::Index index;
    uint64_t limit_bytes = 0;
    MonotonicTime until = MonotonicTime::max();
  };
  std::map<raft::NodeId, Kept> pins_;
};

}  // namespace kvorum::replication
