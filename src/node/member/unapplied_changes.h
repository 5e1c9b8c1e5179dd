#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/ids.h"
#include "consensus/raft/types.h"

namespace kvorum::member {

/// Which leases, and whether any users or roles, are changed by entries that are committed but not yet
/// applied. A lease renewal has to wait for those entries, and for no others. Thread-safe.
class UnappliedChanges {
 public:
  /// Borrows `applied`, the index of the last applied entry.
  explicit UnappliedChanges(const std::atomic<uint64_t>* applied) : applied_(*applied) {}

  /// REQUIRES: the entry is committed, and has a higher index than the entries that were noted before
  void Note(const raft::Entry& entry);

  bool AffectLease(LeaseId id) const;
  bool AffectUsers() const;

 private:
  void NoteLease(LeaseId id, uint64_t index) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::atomic<uint64_t>& applied_;

  // Each index is that of the last entry with such a change.
  mutable absl::Mutex mutex_;
  uint64_t users_index_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t all_leases_index_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::flat_hash_map<LeaseId, uint64_t> lease_indexes_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::pair<uint64_t, LeaseId>> leases_by_index_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
