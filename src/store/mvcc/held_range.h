#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/memory_gauge.h"
#include "store/backend/backend.h"
#include "store/mvcc/key_index.h"

namespace kvorum::mvcc {

/// Keeps one range readable at one revision, without delaying compaction or holding pages of the database. A
/// compaction moves the records that the range needs here. Those are only the ones that were replaced or
/// deleted since the revision. Guarded by the lock of the index.
struct HeldRange {
  /// Finds the first `limit` keys of `range` in the index and here. Returns the key at which to continue.
  std::string Find(const KeyIndex& index, const KeyRange& range, size_t limit,
                   std::vector<Revision>* revisions) const;
  /// Reads fail from now on, because the revision is compacted.
  void Lose();

  const std::string key;
  const std::string end;
  const int64_t revision;
  bool is_lost = false;
  std::map<std::string, Revision, std::less<>> keys{};
  std::map<Revision, Bytes> records{};
  size_t bytes = 0;
};

/// Whether so many bytes that compactions have removed may stay in memory for slow clients. `memory` may be
/// null.
bool MayRescue(size_t bytes, const MemoryGauge* memory);

/// The held ranges of a store. Thread-safe.
class HeldRanges {
 public:
  using List = std::vector<std::shared_ptr<HeldRange>>;  // shared with the readers

  /// `memory` may be null.
  explicit HeldRanges(const MemoryGauge* memory) : memory_(memory) {}

  std::shared_ptr<HeldRange> Add(const KeyRange& range, int64_t revision);
  /// The ranges that a compaction to `revision` affects.
  List Before(int64_t revision);
  /// Whether the ranges may hold `bytes` together.
  bool MayHold(size_t bytes) const { return MayRescue(bytes, memory_); }

 private:
  const MemoryGauge* const memory_;
  absl::Mutex mutex_;
  std::vector<std::weak_ptr<HeldRange>> ranges_ ABSL_GUARDED_BY(mutex_);
};

/// Moves the records that one compaction step drops into the held ranges. Writer only.
class RangeRescue {
 public:
  RangeRescue(HeldRanges* all, int64_t revision) : all_(*all), ranges_(all->Before(revision)) {}

  /// As KeyIndex::OnDropped, under the lock of the index.
  void OnDropped(std::string_view key, std::span<const KeyHistory::Item> dropped, const KeyHistory* rest);
  /// To be called before the records are deleted.
  void CopyRecords(backend::Backend& backend, absl::Mutex& index_mutex);

 private:
  const HeldRanges& all_;
  const HeldRanges::List ranges_;
  std::map<Revision, std::vector<HeldRange*>> needed_;
};

}  // namespace kvorum::mvcc
