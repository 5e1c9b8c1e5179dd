#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/bytes.h"
#include "store/mvcc/types.h"

namespace kvorum::mvcc {

/// What one watcher wants.
struct WatchSpec {
  std::string key;
  std::string end;             ///< as KeyRange::end
  int64_t start_revision = 0;  ///< inclusive; 0: after the current one; may lie in the future
  bool prev_kv = false;
  bool no_put = false;
  bool no_delete = false;
};

/// Reads the events of a large revision in pieces, each of which has the wire forms of whole events. A
/// compaction does not affect the cursor, unless memory is short. Must be destroyed before the store.
class EventCursor {
 public:
  virtual ~EventCursor() = default;
  /// The size of as many next pieces as fit into `max_bytes`, and at least of one.
  virtual size_t BytesWithin(size_t max_bytes) const = 0;
  /// Errors: CompactedError, DataLoss. REQUIRES: a piece is left
  virtual absl::StatusOr<Bytes> Next() = 0;
};

/// Some of a watcher's events, in order: those of one revision, unless the watcher was behind.
struct WatchBatch {
  int64_t watch_id = 0;
  /// Everything up to here was handed out to the watcher: never under the last event's revision. 0 in a
  /// notice that it is gone. Clients resume from here, so it must not run ahead of the events, as etcd's
  /// does.
  int64_t revision = 0;
  /// Not 0: the watcher was behind this compaction; it is gone, and there are no events.
  int64_t compact_revision = 0;
  /// Not OK: its next events cannot be read from the database; it is gone, and there are no events.
  absl::Status failure;
  /// Each the wire form of one `WatchResponse.events` element, tag and length included, so that a response is
  /// its head followed by these bytes, and may be split between any two. Watchers share the buffers.
  std::vector<Bytes> events;
  /// In place of `events`, if the revision is large. Shared only so that a batch can be copied.
  std::shared_ptr<EventCursor> cursor;
  size_t event_count = 0;
  size_t bytes = 0;  ///< of all events together
};

/// The watchers of one client stream. Owned and called by one thread; the hub only ever calls `ready`.
/// Memory: a stream holds positions, not events; what it has not taken is read again from history.
class WatchStream {
 public:
  virtual ~WatchStream() = default;

  /// Adds a watcher; its events begin to come only after this returns. `watch_id` 0: the smallest free one;
  /// the id is returned. An empty key means one zero byte. To name a revision that the events certainly
  /// follow, read the store's before the call and pass the one after it as `start_revision`. A start that was
  /// compacted is accepted; a notice follows. Errors (texts of docs/internals/etcd/v3-api.md, "Watch"):
  /// InvalidArgument "mvcc: watcher range is empty", "mvcc: duplicate watch ID provided on the WatchStream";
  /// CompactedError for a negative start; ResourceExhausted beyond kMaxWatchers.
  virtual absl::StatusOr<int64_t> Watch(int64_t watch_id, WatchSpec spec) = 0;
  static constexpr size_t kMaxWatchers = 250'000;
  /// False where there is no such id. A watcher that is gone by a notice keeps its id until this is called.
  virtual bool Cancel(int64_t watch_id) = 0;

  /// Cancels the watchers whose keys `allowed` refuses, and gives their ids, in ascending order.
  virtual std::vector<int64_t> CancelUnless(absl::FunctionRef<bool(const KeyRange&)> allowed) = 0;

  /// What is there to be sent, about `max_bytes` of it: in the order in which it came, so fair between the
  /// stream's watchers; all events of one revision of one watcher in one batch, and so is what one turn read
  /// of its history. Only the last batch can have a cursor. Arms `ready` again, and calls it where something
  /// is left.
  /// With `hold`, the batches count as queued until the next Take, which must follow once they are sent.
  virtual std::vector<WatchBatch> Take(size_t max_bytes, bool hold = false) = 0;

  /// The revision up to which every event of every watcher was taken; 0 where some watcher is behind or
  /// starts in the future (behind the next revision), or there is none.
  virtual int64_t SyncedRevision() = 0;
  /// The same for one watcher.
  virtual int64_t SyncedRevision(int64_t watch_id) = 0;

  virtual size_t watcher_count() const = 0;
};

/// Hands each transaction's events to the watchers. Live watchers share one encoding of an event; a stream
/// that does not keep up falls back to reading the history from the store, in turns with the others, and
/// never holds up the writer or grows the memory.
class WatchHub {
 public:
  virtual ~WatchHub() = default;

  /// `ready` is called, from any thread and without the hub's locks, when there is something to take or
  /// the last watcher has caught up, and it was not called since the last `Take`; it must return at once,
  /// without calling into the stream (typically it posts to the stream's executor). It is not called any more
  /// once the stream's destructor returns; the stream must go before the store does. Thread-safe.
  virtual std::unique_ptr<WatchStream> NewStream(absl::AnyInvocable<void()> ready) = 0;

  /// One fair turn of reading history for streams that are behind, at most about `max_records` records, and
  /// of measuring large revisions; true where there is more to do. To be called on a background executor, by
  /// one thread at a time, whenever `on_behind` was called, until it returns false.
  virtual bool CatchUpStep(size_t max_records) = 0;
  /// `on_behind` is called, from any thread, when a stream falls behind and no catch-up is known to be
  /// needed. It must return at once, without calling into the hub.
  virtual void SetBehindCallback(absl::AnyInvocable<void()> on_behind) = 0;

  /// If no watcher has read from a large revision since the previous call, cancels the slowest watchers until
  /// the events that compactions have kept fit into the memory budget. Returns whether the budget is still
  /// exceeded. Thread-safe.
  virtual bool ReleasePaused() = 0;
};

}  // namespace kvorum::mvcc
