#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <tuple>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/memory_budget.h"
#include "base/memory_gauge.h"
#include "store/mvcc/revision_reader.h"
#include "store/mvcc/watch.h"

namespace kvorum::mvcc {

class ChangeFinder;
class StreamState;
struct Watcher;
struct WatchGroup;

/// The revisions that watchers read through cursors, because their events are too large for the queues.
///
/// Watchers that want the same events share them. A response begins with its size, so the events are first
/// found and measured in the background. Cursors then read the events in pieces, from a bounded cache or from
/// the database. Before a compaction removes records, the pieces that cursors still need are rescued into
/// memory.
///
/// Thread-safe. The mutex is taken inside those of the hub and the streams, and is not held during a read.
class LargeRevisions {
  struct Events;
  /// The selections that have rescued pieces, by the size of their events.
  using Holders = std::multimap<size_t, Events*>;

 public:
  /// The streams whose cursors have been measured, and which may have something to take now.
  using Streams = std::vector<std::weak_ptr<StreamState>>;

  /// One watcher's position. Must be destroyed before the LargeRevisions.
  class Cursor final : public EventCursor {
   public:
    Cursor(LargeRevisions* owner, std::shared_ptr<Events> events)
        : owner_(*owner), events_(std::move(events)) {}
    Cursor(const Cursor&) = delete;
    Cursor& operator=(const Cursor&) = delete;
    ~Cursor() override;

    bool is_measured() const;
    struct Size {
      size_t event_count = 0;
      size_t bytes = 0;
    };
    /// Errors: as Next. REQUIRES: is_measured()
    absl::StatusOr<Size> size() const;

    size_t BytesWithin(size_t max_bytes) const override;
    absl::StatusOr<Bytes> Next() override;

   private:
    LargeRevisions& owner_;
    const std::shared_ptr<Events> events_;  // shared with the cursors of the same selection
    size_t position_ = 0;                   // the next piece
  };

  /// Opens the cursors of one revision, which are then measured together. The cursors may be used or
  /// destroyed only after the opener's destruction. Not thread-safe.
  class Opener {
   public:
    Opener(LargeRevisions* owner, int64_t revision);
    Opener(const Opener&) = delete;
    Opener& operator=(const Opener&) = delete;
    ~Opener();

    std::unique_ptr<Cursor> Open(const Watcher& watcher, const KeyRange& range);

   private:
    LargeRevisions& owner_;
    const int64_t revision_;
    const std::shared_ptr<ChangeFinder> finder_;  // shared with the events, until those are measured
    std::vector<std::shared_ptr<Events>> opened_;
    absl::flat_hash_map<std::tuple<const WatchGroup*, bool, bool, bool>, size_t> positions_;  // in `opened_`
    size_t cursors_ = 0;
  };

  /// `memory` may be null.
  LargeRevisions(WatchHistory* history, const MemoryBudget& budget, const MemoryGauge* memory)
      : history_(*history), reader_(history), budget_(budget), memory_(memory) {}

  bool has_unmeasured() const;
  /// Measures for a few milliseconds.
  void MeasureStep(Streams* measured);
  /// Rescues for a few milliseconds what a compaction to `revision` would remove. Returns true if there is
  /// more to do. Calls ReleaseIfShort. Writer only.
  bool RescueStep(int64_t revision, Streams* measured);
  /// Gives up rescued pieces while the process is short of memory. The slowest cursors of the largest
  /// selection fail first, as compacted.
  void ReleaseIfShort();
  /// See WatchHub::ReleasePaused.
  bool ReleasePaused();

 private:
  /// Null if no selection waits.
  std::shared_ptr<Events> TakeUnmeasured();
  // These return the work that they have done, in bytes.
  size_t Measure(Events& events, Streams* measured);
  size_t Rescue(Events& events, Streams* measured);

  /// The piece's content, from memory or from the database.
  absl::StatusOr<std::shared_ptr<const Bytes>> Load(Events& events, size_t position);
  std::shared_ptr<const Bytes> Cache(Bytes content) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void LeavePosition(Events& events, size_t position) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropSlowest(Events& events) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Frees the rescued pieces before `end`.
  void Release(Events& events, size_t end) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Fail(Events& events, const absl::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  WatchHistory& history_;
  const RevisionReader reader_;
  const MemoryBudget budget_;
  const MemoryGauge* const memory_;

  mutable absl::Mutex mutex_;  // also guards the contents of Events
  size_t cursors_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<std::weak_ptr<Events>> all_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::weak_ptr<Events>> unmeasured_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::shared_ptr<const Bytes>> cache_ ABSL_GUARDED_BY(mutex_);  // the oldest first
  size_t cached_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  Holders holders_ ABSL_GUARDED_BY(mutex_);
  bool has_advanced_ ABSL_GUARDED_BY(mutex_) = false;  // a cursor or a rescue, since the last ReleasePaused
  std::atomic<size_t> rescued_bytes_{0};               // written under the mutex

  // The writer's.
  int64_t rescue_revision_ = 0;
  std::vector<std::weak_ptr<Events>> to_rescue_;
};

}  // namespace kvorum::mvcc
