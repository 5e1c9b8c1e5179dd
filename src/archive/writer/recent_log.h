#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "archive/format/log_object.h"
#include "raft/types.h"

namespace kvorum::archive {

/// The entries that were applied last, as an archive has them. A copy of their own leaves those of the member
/// to be forgotten as soon as ever, so that the next ones get memory that the processor still holds.
/// Thread-safe.
class RecentLog {
 public:
  /// Where the store stood behind an entry.
  struct State {
    uint64_t index = 0;
    uint64_t term = 0;
    int64_t revision = 0;
  };
  struct Chunk : LogChunk {
    int64_t revision = 0;  ///< behind its last entry, or some entries later
  };

  /// Beyond `most_bytes` the oldest are forgotten.
  explicit RecentLog(size_t most_bytes) : most_bytes_(most_bytes) {}

  /// In the order of the log; `revision`: behind the last one.
  void Add(std::span<const raft::Entry> entries, int64_t revision);
  /// A snapshot has taken the member there.
  void Skip(const State& state);
  void ForgetTo(uint64_t index);

  /// What follows `index`, of which `bytes` are enough; nothing where the first of it was forgotten. It stays
  /// until ForgetTo.
  std::vector<std::shared_ptr<const Chunk>> After(uint64_t index, size_t bytes);
  /// The entries from `first` to `last` and some around them. Less at the front where that was forgotten;
  /// nothing where `last` is not here.
  Chunks Between(uint64_t first, uint64_t last);
  State last() const;
  /// Of the last Skip.
  State skipped() const;
  size_t bytes() const;

 private:
  void Begin() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void PopFront() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t most_bytes_;
  mutable absl::Mutex mutex_;
  std::deque<std::shared_ptr<Chunk>> chunks_ ABSL_GUARDED_BY(mutex_);
  bool open_ ABSL_GUARDED_BY(mutex_) = false;  ///< nobody else has the last chunk
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  State skipped_ ABSL_GUARDED_BY(mutex_);
  State last_ ABSL_GUARDED_BY(mutex_);  ///< also where it was forgotten
};

}  // namespace kvorum::archive
