#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/ids.h"
#include "node/health/etcd_facts.h"
#include "store/apply/request.h"

namespace kvorum::member {

/// What the apply thread records for the comparison with etcd members. Thread-safe.
class AppliedTrace {
 public:
  /// The reasons to compare. The fields only grow, and 0 means none.
  struct Events {
    uint64_t snapshot_index = 0;         ///< of the last snapshot that has replaced the data
    uint64_t contested_index = 0;        ///< of the last contested entry
    uint64_t contested_users_index = 0;  ///< of the last one that concerned the auth revision
  };

  /// `listener` runs on the apply thread after each event. REQUIRES: the member has not started
  void OnEvent(std::function<void()> listener) { listener_ = std::move(listener); }

  /// Records the position after an entry. After a gap in the indexes, the trace begins anew.
  void Add(const health::Position& position);
  void NoteContested(uint64_t index, bool concerns_users);
  /// See apply::EntryApplier::Outcome. Returns whether the lead is news about the request's proposer.
  bool NoteAuthRevisionLead(apply::RequestId request, uint64_t lead);
  /// Forgets the positions and the leads.
  void NoteSnapshot(uint64_t index);

  /// Empty if the entry is not applied yet, or is too old.
  std::optional<health::Position> At(uint64_t index) const;
  Events events() const;
  /// The greatest lead of the member's requests, or 0.
  uint64_t AuthRevisionLeadOf(MemberId proposer) const;

 private:
  /// About a second of writes at the highest rate.
  static constexpr size_t kMaxPositions = size_t{1} << 16;

  std::function<void()> listener_ = [] {};
  mutable absl::Mutex mutex_;
  std::deque<health::Position> positions_ ABSL_GUARDED_BY(mutex_);  // of consecutive entries
  Events events_ ABSL_GUARDED_BY(mutex_);
  std::map<uint16_t, uint64_t> leads_ ABSL_GUARDED_BY(mutex_);  // by the low bits of the proposer's ID
};

}  // namespace kvorum::member
