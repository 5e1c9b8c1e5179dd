#include <algorithm>

#include "base/check.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "store/mvcc/watch_hub.h"

namespace kvorum::mvcc {
namespace {

/// How many watchers one turn serves at most, and how many it looks at for them.
constexpr size_t kWatchersPerTurn = 4096;
/// Up to this many changes times watchers, and at least kMinReadUnderLock changes, are read under the lock,
/// so that watchers that are almost there get there while transactions go on.
constexpr int64_t kReadUnderLock = 4096;
constexpr int64_t kMinReadUnderLock = 64;
/// History is read in pieces, so that a turn ends soon after its watchers have enough.
constexpr size_t kRecordsPerPiece = 1000;
constexpr size_t kPiecesPerTurn = 32;

// What a turn reads for a watcher becomes one response. It ends with the revision that reaches one of these.
constexpr int64_t kTurnRevisions = 1000;  // as in etcd
constexpr int64_t kTurnBytes = 1 << 20;   // for each stream
/// Clients of etcd expect the events before a watch's creation in one response, so a watcher that was never
/// synced gets more, as long as the queues of all streams leave room for those that keep up.
constexpr int64_t kFirstTurnBytes = 16 << 20;
/// While the queues of all streams are full.
constexpr int64_t kShortTurnBytes = 32 << 10;
/// Only a single revision makes a response larger: most gRPC libraries take no more than 4 MiB by default.
constexpr size_t kResponseBytes = 3 << 20;

}  // namespace

/// One reading of history, for some of the watchers that are behind.
struct WatchHubImpl::Turn {
  struct Entry {
    Watcher* watcher;   ///< holds a reference
    WatchGroup* group;  ///< in `table`
    int64_t next;
    bool was_synced;
    std::vector<QueuedEvent> events = {};
    int64_t revisions = 0;     ///< of `events`
    size_t bytes = 0;          ///< likewise
    int64_t stop = INT64_MAX;  ///< no events behind this revision
    absl::Status failure = {};

    int64_t last() const { return std::min(stop, watcher->stream->turn_stop); }
    bool has_enough() const { return last() != INT64_MAX || !failure.ok(); }
    void DropFrom(int64_t revision) {
      for (; !events.empty() && events.back().revision >= revision; events.pop_back()) watcher->Unref();
    }
    /// Ends the response before revision `main`, if `more` bytes of that revision would make it too large.
    bool EndsBefore(int64_t main, size_t more) {
      if (bytes + more <= kResponseBytes || events.empty() || events.front().revision == main) return false;
      DropFrom(main);
      stop = main - 1;
      return true;
    }
  };

  void Add(Entry& entry, const Bytes& event, int64_t main) {
    if (entry.EndsBefore(main, event.size())) return;
    if (entry.events.empty() || entry.events.back().revision != main) ++entry.revisions;
    if (entry.revisions == kTurnRevisions) entry.stop = main;
    entry.bytes += event.size();
    entry.watcher->Ref();
    entry.events.push_back(
        {.watcher = entry.watcher, .event = event, .revision = main, .header = 0, .charge = 0});
    memory_bytes +=
        sizeof(QueuedEvent) + (std::exchange(last_event, event.data()) == event.data() ? 0 : event.size());
    const auto size = static_cast<int64_t>(sizeof(QueuedEvent) + event.size());
    StreamState* stream = entry.watcher->stream;
    stream->turn_bytes += size;
    total_bytes += size;
    if (stream->turn_bytes >= BytesFor(entry)) stream->turn_stop = main;
  }

  int64_t BytesFor(const Entry& entry) const {
    if (total_bytes >= limit_bytes) return kShortTurnBytes;
    return !entry.was_synced && total_bytes < limit_bytes / 4 * 3 ? kFirstTurnBytes : kTurnBytes;
  }

  /// A damaged record does not tell its key. Watchers that start after `reached` may be behind it.
  void Fail(int64_t reached, const absl::Status& status) {
    for (Entry& entry : entries) {
      if (entry.next <= reached && entry.last() > complete) entry.failure.Update(status);
    }
  }

  std::string decompressed;      ///< the record that is being served
  std::vector<KeyRange> ranges;  ///< of the groups in `table`
  std::vector<Entry> entries;
  size_t memory_bytes = 0;  ///< of the events that were read; a shared one counts once
  const char* last_event = nullptr;
  bool has_cursors = false;
  Streams streams;                 ///< of the entries; each once
  WatcherTable table;              ///< of the entries; each group lists them in `synced`
  int64_t total_bytes = 0;         ///< of the queues of all streams, with what was read
  int64_t limit_bytes = 0;         ///< for total_bytes
  uint64_t published_changes = 0;  ///< the hub's, at `to`
  int64_t to = 0;
  int64_t complete = 0;  ///< the last revision of which everything was read
  /// Not 0: watchers that want what is older cannot have it.
  int64_t compacted = 0;
};

bool WatchHubImpl::CatchUpStep(size_t max_records) {
  Turn turn;
  Streams ready;
  BeginTurn(&turn, max_records);
  if (!turn.entries.empty()) {
    size_t records = 0;
    for (size_t piece = 0; piece < kPiecesPerTurn && records < max_records; ++piece) {
      const size_t read = ReadPiece(&turn, std::min(kRecordsPerPiece, max_records - records));
      records += read;
      if (read == 0 || turn.has_cursors || turn.complete >= turn.to) break;
      if (std::ranges::all_of(turn.entries, &Turn::Entry::has_enough)) break;
    }
    EndTurn(&turn, &ready);
    const auto failed =
        std::ranges::find_if(turn.entries, [](const auto& entry) { return !entry.failure.ok(); });
    if (failed != turn.entries.end()) {
      KVORUM_LOG(logger_, kError, "failed to read the history for watchers; cancelling them",
                 {"error", failed->failure});
    }
  }
  for (const auto& stream : ready) stream->ready.Call();
  LargeRevisions::Streams measured;
  large_.MeasureStep(&measured);
  Wake(measured);
  absl::MutexLock lock(&mutex_);
  behind_known_ = !queue_.empty() || large_.has_unmeasured();
  return behind_known_;
}

/// Takes the watcher whose turn it is, and others that can be served with it. The turn begins at a somewhat
/// older watcher if there is one, or else watchers that come newest first would each need a turn of their
/// own.
void WatchHubImpl::BeginTurn(Turn* turn, size_t max_records) {
  absl::MutexLock lock(&mutex_);
  turn->to = published_;
  turn->published_changes = published_changes_;
  turn->total_bytes = queued_.bytes.load(std::memory_order_relaxed);
  turn->limit_bytes = queued_.limit();
  int64_t oldest = 0;
  Watcher* next = queue_.front();
  for (size_t seen = 0; next != nullptr && seen < kWatchersPerTurn; ++seen) {
    Watcher* watcher = std::exchange(next, next->list_next);
    if (watcher->next_revision < oldest) continue;
    StreamState* stream = watcher->stream;
    queue_.Remove(watcher);
    {
      absl::MutexLock stream_lock(&stream->mutex);
      if (!stream->HasRoom(stream->watchers)) {
        stream->has_parked = true;
        watcher->state = WatcherState::kParked;
        stream->parked.PushBack(watcher);
        continue;
      }
    }
    if (turn->entries.empty()) {
      const size_t reach =
          watcher->was_missed ? 0 : std::min(max_records, kPiecesPerTurn * kRecordsPerPiece) / 2;
      oldest = watcher->next_revision - static_cast<int64_t>(reach);
      turn->complete = watcher->next_revision - 1;
    }
    turn->complete = std::min(turn->complete, watcher->next_revision - 1);
    AddToTurn(turn, watcher);
  }
}

void WatchHubImpl::AddToTurn(Turn* turn, Watcher* watcher) {
  StreamState* stream = watcher->stream;
  if (!std::exchange(stream->in_turn, true)) {
    stream->turn_bytes = 0;
    stream->turn_stop = INT64_MAX;
    turn->streams.push_back(stream->shared_from_this());
  }
  watcher->state = WatcherState::kInTurn;
  watcher->turn_slot = static_cast<uint32_t>(turn->entries.size());
  watcher->Ref();
  WatchGroup* own = turn->table.Acquire(watcher->group->watched());
  if (own->synced.empty()) turn->ranges.push_back(own->watched());
  own->synced.push_back(watcher);
  turn->entries.push_back(
      {.watcher = watcher, .group = own, .next = watcher->next_revision, .was_synced = watcher->was_synced});
}

size_t WatchHubImpl::ReadPiece(Turn* turn, size_t max_records) {
  const Revision from{turn->complete + 1, 0};
  const std::unique_ptr<backend::ReadView> view = history_->NewView();
  std::vector<HistoryChange> changes;
  const absl::StatusOr<Revision> next = history_->ReadChanges(
      *view, from, turn->to, max_records, WatchHistory::Split::kOnlyVeryLarge, turn->ranges, &changes);
  if (!next.ok()) {
    turn->Fail(changes.empty() ? from.main : changes.back().revision.main, next.status());
    changes.clear();
  }
  int64_t large = next.ok() && next->sub != 0 ? next->main : 0;
  int64_t main = 0;
  size_t bytes_before_main = 0;
  for (const HistoryChange& change : changes) {
    if (std::exchange(main, change.revision.main) != change.revision.main)
      bytes_before_main = turn->memory_bytes;
    if (turn->memory_bytes - bytes_before_main > queued_.large_revision_bytes()) large = main;
    if (main == large) break;
    ServeChange(turn, *view, change);
  }
  if (next.ok()) turn->complete = next->main - 1;
  if (large != 0) ServeLargeRevision(turn, large);
  // What was compacted before the reading ended may be missing in it.
  turn->compacted = std::max<int64_t>(history_->compact_revision(), 0);
  return changes.size();
}

void WatchHubImpl::ServeLargeRevision(Turn* turn, int64_t main) {
  LargeRevisions::Opener opener(&large_, main);
  for (Turn::Entry& entry : turn->entries) {
    entry.DropFrom(main);
    if (main < entry.next || main > entry.last() || !entry.failure.ok()) continue;
    entry.watcher->Ref();
    entry.events.push_back({.watcher = entry.watcher,
                            .revision = main,
                            .cursor = opener.Open(*entry.watcher, entry.group->watched())});
  }
  turn->complete = main;
  turn->has_cursors = true;
}

void WatchHubImpl::ServeChange(Turn* turn, backend::ReadView& view, const HistoryChange& change) {
  const int64_t main = change.revision.main;
  const auto encode = [&](bool has_previous) -> absl::StatusOr<Bytes> {
    if (!has_previous) return EncodeChange(view, change, std::nullopt, turn->decompressed);
    const int64_t before = IsPlanted(PlantedBug::kPrevKvOfNow) ? main : main - 1;
    KVORUM_ASSIGN_OR_RETURN(const std::optional<StoredPut> previous,
                            history_->RecordAt(view, change.key, before));
    return EncodeChange(view, change, previous, turn->decompressed);
  };
  std::optional<absl::StatusOr<Bytes>> plain;
  std::optional<absl::StatusOr<Bytes>> with_previous;
  turn->table.ForEachMatch(change.key, [&](WatchGroup& group) {
    for (Watcher* watcher : group.synced) {
      Turn::Entry& entry = turn->entries[watcher->turn_slot];
      if (main < entry.next || main > entry.last() || !entry.failure.ok() ||
          !watcher->Wants(change.tombstone) || entry.EndsBefore(main, view.PlainSize(change.record)))
        continue;
      const bool has_previous = watcher->prev_kv && !change.creates;
      std::optional<absl::StatusOr<Bytes>>& event = has_previous ? with_previous : plain;
      if (!event) event = encode(has_previous);
      event->ok() ? turn->Add(entry, **event, main) : entry.failure.Update(event->status());
    }
  });
}

void WatchHubImpl::EndTurn(Turn* turn, Streams* ready) {
  absl::MutexLock lock(&mutex_);
  const int64_t gap =
      std::max(published_ - turn->to, static_cast<int64_t>(published_changes_ - turn->published_changes));
  if (turn->complete == turn->to && !turn->has_cursors && gap > 0 &&
      gap <= std::max(kReadUnderLock / std::ssize(turn->entries), kMinReadUnderLock)) {
    turn->to = published_;
    ReadPiece(turn, kReadUnderLock);
  }
  const Turn::Entry& first = turn->entries.front();
  first.watcher->was_missed = first.next > std::min(turn->complete, first.last());
  // Those for whom nothing was read were before the others, and stay so.
  for (const bool served : {false, true}) {
    for (size_t i = 0; i < turn->entries.size(); ++i) {
      if ((turn->entries[i].next <= turn->complete) == served) FinishEntry(turn, i, ready);
    }
  }
  for (const auto& stream : turn->streams) stream->in_turn = false;
}

void WatchHubImpl::FinishEntry(Turn* turn, size_t i, Streams* ready) {
  Turn::Entry& entry = turn->entries[i];
  Watcher* watcher = entry.watcher;
  StreamState* stream = watcher->stream;
  const bool compacted = entry.next < turn->compacted;
  if (watcher->state == WatcherState::kGone) {
    entry.DropFrom(0);
  } else if (compacted || !entry.failure.ok()) {
    entry.DropFrom(0);
    if (!compacted) watcher->failure = entry.failure;
    watcher->Ref();
    entry.events.push_back({.watcher = watcher,
                            .event = Bytes(),
                            .revision = 0,
                            .header = compacted ? turn->compacted : 0,
                            .charge = 0});
    Retire(watcher);
    Deliver(stream, &entry.events, ready);
  } else {
    const int64_t end = std::min(turn->complete, entry.last());
    // A cursor's revision is a batch of its own.
    const bool has_cursor = !entry.events.empty() && entry.events.back().cursor != nullptr;
    for (QueuedEvent& event : entry.events)
      event.header = has_cursor && event.cursor == nullptr ? end - 1 : end;
    watcher->next_revision = std::max(entry.next, end + (IsPlanted(PlantedBug::kWatchSkipsNext) ? 2 : 1));
    if (watcher->next_revision > published_) {
      --stream->behind;
      metrics_.slow_watchers.Add(-1);
      MakeSynced(watcher);
    } else {
      Queue(watcher);
    }
    // Also without events: a progress request may be waiting for this.
    if (!entry.events.empty() || stream->behind == 0) Deliver(stream, &entry.events, ready);
  }
  watcher->Unref();
}

void WatchHubImpl::Deliver(StreamState* stream, std::vector<QueuedEvent>* events, Streams* ready) {
  metrics_.pending_events.Add(static_cast<int64_t>(events->size()));
  absl::MutexLock lock(&stream->mutex);
  if (stream->Append(events)) ready->push_back(stream->shared_from_this());
}

}  // namespace kvorum::mvcc
