#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "base/bytes.h"
#include "store/mvcc/large_revisions.h"
#include "store/mvcc/watch.h"

namespace kvorum::mvcc {

struct Watcher;
struct WatchGroup;
class StreamState;

/// A callback that may be called from any thread until it is taken away; then it is not running any more.
class SharedCallback {
 public:
  void Set(absl::AnyInvocable<void()> call) {
    absl::MutexLock lock(&mutex_);
    call_ = std::move(call);
  }
  void Call() {
    absl::MutexLock lock(&mutex_);
    if (call_) call_();
  }

 private:
  absl::Mutex mutex_;
  absl::AnyInvocable<void()> call_ ABSL_GUARDED_BY(mutex_);
};

enum class WatcherState : uint8_t {
  kSynced,  ///< gets events as they are published
  kQueued,  ///< behind; waits for its turn to read history
  kParked,  ///< behind; its stream has no room
  kInTurn,  ///< behind; the catch-up thread reads for it
  kGone,    ///< compacted, failed or cancelled: gets nothing more
};

/// One watcher. Counted: its stream, each queued event of it and the catch-up turn that works for it hold
/// one.
struct Watcher {
  // Constant.
  StreamState* stream = nullptr;
  WatchGroup* group = nullptr;  ///< while registered
  int64_t id = 0;
  int64_t start_revision = 0;  ///< as it was asked for
  bool prev_kv = false;
  bool no_put = false;
  bool no_delete = false;

  // Guarded by the hub's mutex; `next_revision` is the turn's while kInTurn.
  WatcherState state = WatcherState::kSynced;
  bool was_synced = false;
  bool was_missed = false;    ///< its own turn began at older watchers, and did not get as far
  uint32_t group_slot = 0;    ///< in WatchGroup::synced, while kSynced
  int64_t next_revision = 0;  ///< its events from here on are still to come into the stream's queue
  Watcher* list_previous = nullptr;
  Watcher* list_next = nullptr;

  // The catch-up thread's.
  uint32_t turn_slot = 0;
  absl::Status failure;  ///< set before its notice is queued, and read by who takes that

  // The stream's thread's.
  bool cancelled = false;

  std::atomic<uint32_t> references{1};  // dropped by whichever thread is last

  void Ref() { references.fetch_add(1, std::memory_order_relaxed); }
  void Unref() {
    if (references.fetch_sub(1, std::memory_order_acq_rel) == 1) delete this;
  }
  bool Wants(bool tombstone) const { return tombstone ? !no_delete : !no_put; }
};

/// Watchers in a row; one is in at most one list.
class WatcherList {
 public:
  bool empty() const { return head_ == nullptr; }
  Watcher* front() const { return head_; }
  void PushBack(Watcher* watcher);
  void Remove(Watcher* watcher);

 private:
  Watcher* head_ = nullptr;
  Watcher* tail_ = nullptr;
};

/// Something for one watcher: an event, a cursor over those of a large revision, or with neither the notice
/// that it is gone.
struct QueuedEvent {
  Watcher* watcher;  ///< holds a reference
  Bytes event;
  int64_t revision;  ///< of the event; 0 in a notice
  /// For WatchBatch::revision; a watcher's events with the same one go into one batch. In a notice the
  /// compact revision.
  int64_t header;
  uint32_t charge;  ///< what it counts in the queue's bytes
  std::unique_ptr<LargeRevisions::Cursor> cursor = nullptr;

  bool ContinuesBatchOf(const QueuedEvent& before) const {
    return watcher == before.watcher && header == before.header && !event.is_null();
  }
};

/// What the queues of all streams hold, with what was taken from them and is not sent yet. An event that
/// streams share counts for each of them. Thread-safe.
struct QueuedBytes {
  const MemoryBudget budget;
  const MemoryGauge* const memory;  ///< may be null
  std::atomic<int64_t> bytes{0};

  int64_t limit() const { return static_cast<int64_t>(budget.watch_bytes()); }
  void Add(int64_t more) { bytes.fetch_add(more, std::memory_order_relaxed); }
  bool exceeded() const { return bytes.load(std::memory_order_relaxed) >= limit(); }
  /// Watchers read a revision through cursors if its events would take more memory than this.
  size_t large_revision_bytes() const { return budget.watch_bytes() / 16; }
};

/// What hub and stream share of a stream. The stream holds it, and whoever is about to call its `ready` or
/// reads history for it.
class StreamState : public std::enable_shared_from_this<StreamState> {
 public:
  explicit StreamState(QueuedBytes* total) : total_(*total) {}
  ~StreamState();

  /// Whether events from the history may be appended.
  bool HasRoom(size_t watchers) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  /// Whether the events of `revision` may be appended as they are published. If not, their watcher is behind.
  bool KeepsUp(size_t watchers, int64_t revision) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  /// Appends, and empties `events`. True where `ready` is to be called.
  bool Append(std::vector<QueuedEvent>* events) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  bool AppendOne(QueuedEvent event) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  /// Moves the oldest events out, about `max_bytes` of them; never only some of those that go into one
  /// batch, and none after a cursor. With `hold`, they count in the total until the next call.
  std::vector<QueuedEvent> TakeSome(size_t max_bytes, bool hold = false) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  /// False also while the first entry is a cursor that is being measured.
  bool CanTake() const ABSL_SHARED_LOCKS_REQUIRED(mutex);
  /// Drops everything. Returns how many entries there were.
  size_t Clear() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  size_t queued() const ABSL_SHARED_LOCKS_REQUIRED(mutex) { return queue_.size() - head_; }
  /// Less than half of what it may hold is queued.
  bool HalfEmpty() const ABSL_SHARED_LOCKS_REQUIRED(mutex);

  /// Asks for the memory that AppendOne will touch.
  void Prefetch() const {
    __builtin_prefetch(&mutex);
    __builtin_prefetch(&bytes_);
  }

  // What publishing touches stands together.
  absl::Mutex mutex;  // taken inside the hub's
  bool ready_called ABSL_GUARDED_BY(mutex) = false;
  bool has_parked ABSL_GUARDED_BY(mutex) = false;

 private:
  bool HasFewBatches(size_t watchers) const ABSL_SHARED_LOCKS_REQUIRED(mutex);
  /// Sets the charge of an event that is about to follow `before`, which may be null.
  void Charge(QueuedEvent& event, const QueuedEvent* before) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  std::vector<QueuedEvent> queue_ ABSL_GUARDED_BY(mutex);  // from head_ on
  size_t head_ ABSL_GUARDED_BY(mutex) = 0;
  size_t batches_ ABSL_GUARDED_BY(mutex) = 0;
  int64_t bytes_ ABSL_GUARDED_BY(mutex) = 0;
  int64_t held_bytes_ ABSL_GUARDED_BY(mutex) = 0;  // see TakeSome
  QueuedBytes& total_;

 public:
  // Guarded by the hub's mutex.
  size_t watchers = 0;  ///< registered
  size_t behind = 0;    ///< of them, not synced
  WatcherList parked;
  std::vector<QueuedEvent> staged;  ///< of the transaction being published

  SharedCallback ready;

  // The catch-up turn's.
  bool in_turn = false;
  int64_t turn_bytes = 0;         ///< of the events that were read for it
  int64_t turn_stop = INT64_MAX;  ///< no events behind this revision
};

}  // namespace kvorum::mvcc
