#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/dynamic_limit.h"
#include "consensus/raft/types.h"
#include "operations/archive/format/log_object.h"

namespace kvorum::archive {

/// The most recently applied entries, in the archive's encoding. Copying them lets the member free its own
/// entries as early as it would without an archive, so that new entries reuse memory that is still in the CPU
/// cache. Thread-safe.
class RecentLog {
 public:
  /// The state of the store after an entry.
  struct State {
    uint64_t index = 0;
    uint64_t term = 0;
    int64_t revision = 0;
  };
  struct Chunk : LogChunk {
    int64_t revision = 0;  ///< the revision after the chunk's last entry, or a few entries later
  };

  /// The oldest entries are dropped when the total exceeds `max_bytes`.
  explicit RecentLog(DynamicLimit max_bytes) : max_bytes_(std::move(max_bytes)) {}

  /// Entries must be added in log order. `revision` is the store's revision after the last entry.
  void Add(std::span<const raft::Entry> entries, int64_t revision);
  /// Notes that installing a snapshot has advanced the member to `state`.
  void Skip(const State& state);
  void ForgetTo(uint64_t index);

  /// Returns the chunks after `index`, stopping once they reach `bytes`; empty if the entry after `index` was
  /// dropped. The entries stay in memory until ForgetTo.
  std::vector<std::shared_ptr<const Chunk>> After(uint64_t index, size_t bytes);
  /// Returns the chunks that contain the entries `first` to `last`. Entries at the front are absent if they
  /// were dropped. The result is empty if `last` is not in memory.
  Chunks Between(uint64_t first, uint64_t last);
  State last() const;
  /// The state passed to the last Skip.
  State skipped() const;
  size_t bytes() const;

 private:
  void Begin() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void PopFront() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const DynamicLimit max_bytes_;
  mutable absl::Mutex mutex_;
  std::deque<std::shared_ptr<Chunk>> chunks_ ABSL_GUARDED_BY(mutex_);
  bool open_ ABSL_GUARDED_BY(mutex_) = false;  ///< the last chunk is not shared, and may grow
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  State skipped_ ABSL_GUARDED_BY(mutex_);
  State last_ ABSL_GUARDED_BY(mutex_);  ///< kept even if that entry was dropped
};

}  // namespace kvorum::archive
