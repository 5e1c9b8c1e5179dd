#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "base/log.h"
#include "store/mvcc/store_metrics.h"
#include "store/mvcc/watch.h"
#include "store/mvcc/watch_history.h"
#include "store/mvcc/watcher.h"
#include "store/mvcc/watcher_table.h"

namespace kvorum::mvcc {

/// One change of a transaction, as it is published.
struct PublishedChange {
  std::string_view key;
  Bytes record;
  bool tombstone = false;
  bool creates = false;  ///< a put of a key that did not exist
};

struct IndexedKey;
using PackedKeys = absl::Span<const IndexedKey* const>;

/// The forms in which one change is sent, each made when the first watcher needs it.
class EventForms {
 public:
  EventForms(std::string_view key, std::string_view record, int64_t main, bool tombstone, bool creates)
      : key_(key), record_(record), main_(main), tombstone_(tombstone), creates_(creates) {}

  /// Whether the watcher's event has the record of before.
  bool NeedsPrevious(const Watcher& watcher) const { return watcher.prev_kv && !creates_; }

  /// `previous()` gives the record of before; asked at most once, and only if NeedsPrevious.
  template <typename Previous>
  const Bytes& For(const Watcher& watcher, Previous previous) {
    if (!NeedsPrevious(watcher)) return Get(&plain_, nullptr);
    if (!with_previous_.is_null()) return with_previous_;
    const std::optional<std::string_view> record = previous();
    return Get(&with_previous_, record.has_value() ? &*record : nullptr);
  }

 private:
  const Bytes& Get(Bytes* form, const std::string_view* previous);

  std::string_view key_;
  std::string_view record_;
  int64_t main_;
  bool tombstone_;
  bool creates_;
  Bytes plain_;
  Bytes with_previous_;
};

/// Where a watcher's events come from: as long as it keeps up (kSynced) from Publish, which puts them into
/// its stream's queue. Where that has no room, the watcher is behind: its next revision is remembered, and
/// the catch-up thread reads history for it, in turns with all others that are behind, as its stream takes
/// what is queued. It is synced again when it has everything up to `published_`; that is decided under the
/// lock that Publish holds, so that no transaction falls between. On either way, a large revision enters the
/// queue as a cursor (LargeRevisions).
///
/// Locks: `mutex_`, and inside it the streams' own. No callback of a stream or of the owner is called under
/// either.
class WatchHubImpl final : public WatchHub {
 public:
  WatchHubImpl(WatchHistory* history, Logger* logger, StoreMetrics* metrics, const MemoryBudget& budget,
               const MemoryGauge* memory)
      : history_(history),
        logger_(*logger),
        metrics_(*metrics),
        queued_{.budget = budget, .memory = memory},
        large_(history, budget, memory) {}

  /// The store's revision at start; before any other call.
  void Start(int64_t revision);

  /// The store's content was replaced by one at `revision`: watchers that are not there yet read from history
  /// what lies between, or are told that it was compacted. Writer only.
  void Restart(int64_t revision);

  /// Hands out one transaction. `packed_keys` are those of the deletions that `changes` lacks, in ascending
  /// order. `show` makes the revision visible to reads. The hub calls `show` under its lock, so that a
  /// progress response is never older than an earlier read. Writer only.
  void Publish(int64_t main, const std::vector<PublishedChange>& changes, PackedKeys packed_keys,
               absl::FunctionRef<void()> show);

  /// As LargeRevisions::RescueStep.
  bool RescueStep(int64_t revision);

  std::unique_ptr<WatchStream> NewStream(absl::AnyInvocable<void()> ready) override;
  bool CatchUpStep(size_t max_records) override;
  bool ReleasePaused() override { return large_.ReleasePaused(); }
  void SetBehindCallback(absl::AnyInvocable<void()> on_behind) override;

 private:
  friend class WatchStreamImpl;
  struct Previous;
  struct Turn;
  using Streams = std::vector<std::shared_ptr<StreamState>>;

  // For streams, on their threads.
  void Register(Watcher* watcher, const KeyRange& range, int64_t start_revision);
  void Unregister(absl::Span<Watcher* const> watchers);
  void Unpark(StreamState* stream);
  /// The revision that synced watchers have reached; 0 between the store's reload and Restart.
  int64_t SyncedRevision() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return published_ < history_->current_revision() ? 0 : published_;
  }

  // Publishing.
  bool HasTooManyEvents(const std::vector<PublishedChange>& changes) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StageCursors(int64_t main, const std::vector<PublishedChange>& changes, PackedKeys packed_keys)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool ReadPrevious(backend::ReadView& view, int64_t main, const std::vector<PublishedChange>& changes,
                    std::vector<Previous>* previous);
  bool FindWanted(const std::vector<PublishedChange>& changes, std::vector<Previous>* previous)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StageAll(int64_t main, const std::vector<PublishedChange>& changes,
                const std::vector<Previous>& previous) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void PublishOne(int64_t main, const PublishedChange& change, const Previous* previous, Streams* ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Stage(QueuedEvent event) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void FlushStaged(int64_t main, Streams* ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // The states of a watcher.
  void MakeSynced(Watcher* watcher) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void FallBehind(Watcher* watcher, int64_t next_revision) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Those of the group's synced watchers that want something from `from` to `to` read it from history.
  void QueueSynced(WatchGroup& group, int64_t from, int64_t to) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Queue(Watcher* watcher) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Retire(Watcher* watcher) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Whether the owner is to be told of work for CatchUpStep.
  bool TellBehind() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Catching up.
  void BeginTurn(Turn* turn, size_t max_records);
  void AddToTurn(Turn* turn, Watcher* watcher) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Reads on behind `turn->complete`. Gives how many records that were; 0 after an error.
  size_t ReadPiece(Turn* turn, size_t max_records);
  /// `change` was read from `view`.
  void ServeChange(Turn* turn, backend::ReadView& view, const HistoryChange& change);
  /// Ends the turn with cursors over `main`, in place of what was read of that revision.
  void ServeLargeRevision(Turn* turn, int64_t main);
  void EndTurn(Turn* turn, Streams* ready);
  void FinishEntry(Turn* turn, size_t entry, Streams* ready) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Deliver(StreamState* stream, std::vector<QueuedEvent>* events, Streams* ready)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  static void Wake(const LargeRevisions::Streams& streams);

  WatchHistory* const history_;
  Logger& logger_;
  StoreMetrics& metrics_;
  SharedCallback on_behind_;
  QueuedBytes queued_;
  LargeRevisions large_;

  absl::Mutex mutex_;
  WatcherTable table_ ABSL_GUARDED_BY(mutex_);
  size_t synced_prev_kv_ ABSL_GUARDED_BY(mutex_) = 0;  ///< synced watchers that want prev_kv
  /// Every transaction up to here was handed out.
  int64_t published_ ABSL_GUARDED_BY(mutex_) = 1;
  uint64_t published_changes_ ABSL_GUARDED_BY(mutex_) = 0;  ///< counts them
  size_t registered_ ABSL_GUARDED_BY(mutex_) = 0;           ///< watchers
  WatcherList queue_ ABSL_GUARDED_BY(mutex_);
  /// Whether the owner knows that catch-up is needed.
  bool behind_known_ ABSL_GUARDED_BY(mutex_) = false;
  /// Streams with something staged; kept for its memory.
  std::vector<StreamState*> touched_ ABSL_GUARDED_BY(mutex_);
  /// Watchers whose streams had no room for the change being published; kept for its memory.
  std::vector<Watcher*> refused_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::mvcc
