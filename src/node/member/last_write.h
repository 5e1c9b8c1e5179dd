#pragma once

#include <atomic>
#include <cstdint>

#include "consensus/raft/types.h"

namespace kvorum::member {

/// Finds the last entry of the Raft log that may be a client's write. An idle cluster also appends entries,
/// for example after an election, and nobody would miss those.
class LastWrite {
 public:
  /// `kind` is apply::EntryView::kind. Apply thread only.
  void OnApplied(const raft::Entry& entry, uint32_t kind);
  /// An entry that this process has not applied counts as a write. Thread-safe.
  uint64_t IndexUpTo(uint64_t last_index) const {
    return idle_through_.load() >= last_index ? idle_after_.load() : last_index;
  }

 private:
  // No entry in (idle_after_, idle_through_] is a write. `idle_after_` is stored first, and loaded last.
  std::atomic<uint64_t> idle_after_{0};
  std::atomic<uint64_t> idle_through_{0};
};

}  // namespace kvorum::member
