#include "store/mvcc/watch_stream.h"

#include <algorithm>

namespace kvorum::mvcc {
namespace {

/// How many watchers are looked at under one hold of the hub's lock.
constexpr size_t kWatchersPerHold = 256;

}  // namespace

WatchStreamImpl::WatchStreamImpl(WatchHubImpl* hub, absl::AnyInvocable<void()> ready)
    : hub_(*hub), state_(std::make_shared<StreamState>(&hub->queued_)) {
  state_->ready.Set(std::move(ready));
  hub_.metrics_.watch_streams.Add(1);
}

WatchStreamImpl::~WatchStreamImpl() {
  std::vector<Watcher*> watchers;
  watchers.reserve(watchers_.size());
  for (const auto& [id, watcher] : watchers_) watchers.push_back(watcher);
  std::sort(watchers.begin(), watchers.end(),
            [](const Watcher* a, const Watcher* b) { return a->id < b->id; });
  hub_.Unregister(watchers);
  for (Watcher* watcher : watchers) watcher->Unref();
  state_->ready.Set(nullptr);
  {
    absl::MutexLock lock(&state_->mutex);
    hub_.metrics_.pending_events.Add(-static_cast<int64_t>(state_->Clear()));
  }
  hub_.metrics_.watch_streams.Add(-1);
}

absl::StatusOr<int64_t> WatchStreamImpl::Watch(int64_t watch_id, WatchSpec spec) {
  if (spec.start_revision < 0) return CompactedError();
  if (spec.key.empty()) spec.key.assign(1, '\0');
  const KeyRange range{spec.key, spec.end};
  if (!range.single() && !range.open_ended() && spec.end <= spec.key) {
    return absl::InvalidArgumentError("mvcc: watcher range is empty");
  }
  if (watchers_.size() >= kMaxWatchers) {
    return absl::ResourceExhaustedError("mvcc: too many watchers on the WatchStream");
  }
  if (watch_id == 0) {
    while (IsInUse(next_id_)) ++next_id_;
    watch_id = next_id_++;
  } else if (IsInUse(watch_id)) {
    return absl::InvalidArgumentError("mvcc: duplicate watch ID provided on the WatchStream");
  }
  auto* watcher = new Watcher;
  watcher->stream = state_.get();
  watcher->id = watch_id;
  watcher->start_revision = spec.start_revision;
  watcher->prev_kv = spec.prev_kv;
  watcher->no_put = spec.no_put;
  watcher->no_delete = spec.no_delete;
  watchers_.emplace(watch_id, watcher);
  if (spec.start_revision > 0) starts_.insert(spec.start_revision);
  hub_.Register(watcher, range, spec.start_revision);
  return watch_id;
}

bool WatchStreamImpl::Cancel(int64_t watch_id) {
  const auto it = watchers_.find(watch_id);
  if (it == watchers_.end()) return gone_.erase(watch_id) > 0;
  Watcher* watcher = it->second;
  Forget(*watcher);
  hub_.Unregister({&watcher, 1});
  watcher->cancelled = true;
  watcher->Unref();
  return true;
}

std::vector<int64_t> WatchStreamImpl::CancelUnless(absl::FunctionRef<bool(const KeyRange&)> allowed) {
  struct Known {
    int64_t id;
    std::string key;
    std::string end;
  };
  std::vector<Known> known;
  known.reserve(watchers_.size());
  for (auto it = watchers_.begin(); it != watchers_.end();) {
    absl::MutexLock lock(&hub_.mutex_);
    for (size_t seen = 0; seen < kWatchersPerHold && it != watchers_.end(); ++seen, ++it) {
      const auto& [id, watcher] = *it;
      const WatchGroup* const group = watcher->group;
      if (group == nullptr) continue;  // it gets nothing more
      known.push_back({id, group->key, group->single ? "" : static_cast<const RangeGroup*>(group)->end});
    }
  }
  std::vector<int64_t> cancelled;
  for (const Known& each : known) {
    if (!allowed({each.key, each.end})) cancelled.push_back(each.id);
  }
  std::sort(cancelled.begin(), cancelled.end());
  for (const int64_t id : cancelled) Cancel(id);
  return cancelled;
}

WatchBatch WatchStreamImpl::Notice(Watcher* watcher, int64_t compact_revision, const absl::Status& failure) {
  WatchBatch notice{.watch_id = watcher->id, .compact_revision = compact_revision, .failure = failure};
  watcher->cancelled = true;
  gone_.insert(watcher->id);
  Forget(*watcher);
  watcher->Unref();
  return notice;
}

void WatchStreamImpl::TakeCursor(QueuedEvent& event, std::vector<WatchBatch>* batches) {
  const absl::StatusOr<LargeRevisions::Cursor::Size> size = event.cursor->size();
  if (!size.ok()) {
    hub_.Unregister({&event.watcher, 1});
    const bool is_compacted = IsCompacted(size.status());
    batches->push_back(Notice(event.watcher, is_compacted ? hub_.history_->compact_revision() : 0,
                              is_compacted ? absl::OkStatus() : size.status()));
  } else if (size->event_count > 0) {
    batches->push_back({.watch_id = event.watcher->id,
                        .revision = event.header,
                        .cursor = std::move(event.cursor),
                        .event_count = size->event_count,
                        .bytes = size->bytes});
  }
}

std::vector<WatchBatch> WatchStreamImpl::Take(size_t max_bytes, bool hold) {
  std::vector<QueuedEvent> events;
  bool more = false;
  bool unpark = false;
  {
    absl::MutexLock lock(&state_->mutex);
    events = state_->TakeSome(max_bytes, hold);
    more = state_->CanTake();
    state_->ready_called = more;
    unpark = state_->has_parked && state_->HalfEmpty();
  }
  hub_.metrics_.pending_events.Add(-static_cast<int64_t>(events.size()));
  std::vector<WatchBatch> batches;
  for (QueuedEvent& event : events) {
    Watcher* watcher = event.watcher;
    if (watcher->cancelled) {
      // The client gets nothing more.
    } else if (event.cursor != nullptr) {
      TakeCursor(event, &batches);
    } else if (event.event.is_null()) {
      batches.push_back(Notice(watcher, event.header, watcher->failure));
    } else {
      if (batches.empty() || batches.back().watch_id != watcher->id ||
          batches.back().revision != event.header)
        batches.push_back({.watch_id = watcher->id, .revision = event.header});
      WatchBatch& batch = batches.back();
      batch.bytes += event.event.size();
      ++batch.event_count;
      batch.events.push_back(std::move(event.event));
    }
    watcher->Unref();
  }
  uint64_t sent = 0;
  for (const WatchBatch& batch : batches) sent += batch.event_count;
  if (sent > 0) hub_.metrics_.events.Add(sent);
  if (unpark) hub_.Unpark(state_.get());
  // Without a batch to send, nothing else would lead to the Take that ends the hold.
  if (more || (hold && batches.empty() && !events.empty())) state_->ready.Call();
  return batches;
}

void WatchStreamImpl::Forget(const Watcher& watcher) {
  if (watcher.start_revision > 0) starts_.erase(starts_.find(watcher.start_revision));
  watchers_.erase(watcher.id);
}

int64_t WatchStreamImpl::SyncedRevision() {
  const int64_t latest_start = starts_.empty() ? 0 : *starts_.rbegin();
  absl::MutexLock lock(&hub_.mutex_);
  if (state_->watchers == 0 || state_->behind > 0 || latest_start > hub_.published_ + 1) return 0;
  absl::MutexLock stream_lock(&state_->mutex);
  return state_->queued() > 0 ? 0 : hub_.SyncedRevision();
}

int64_t WatchStreamImpl::SyncedRevision(int64_t watch_id) {
  const auto it = watchers_.find(watch_id);
  if (it == watchers_.end()) return 0;
  const Watcher& watcher = *it->second;
  absl::MutexLock lock(&hub_.mutex_);
  if (watcher.state != WatcherState::kSynced || watcher.next_revision > hub_.published_ + 1) return 0;
  // Its stream's reference is the only one: nothing of it is queued.
  return watcher.references.load(std::memory_order_acquire) == 1 ? hub_.SyncedRevision() : 0;
}

}  // namespace kvorum::mvcc
