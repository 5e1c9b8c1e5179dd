#include "store/mvcc/watcher.h"

#include <algorithm>

#include "base/check.h"
#include "base/planted_bug.h"

namespace kvorum::mvcc {
namespace {

// A stream's queue: what it holds, and with it the memory of one that does not take, is bounded by these and
// one transaction.
constexpr int64_t kStreamBytes = 1 << 20;
constexpr size_t kStreamBatches = 1024;
constexpr size_t kStreamBatchesPerWatcher = 8;
constexpr size_t kCursorBytes = 512;
/// About the size of a response without its events.
constexpr size_t kResponseHeadBytes = 48;
/// A queue keeps room for this many when it is taken, so that the writer allocates nothing for a stream that
/// gets an event now and then.
constexpr size_t kKeptEvents = 4;

}  // namespace

void WatcherList::PushBack(Watcher* watcher) {
  watcher->list_previous = tail_;
  watcher->list_next = nullptr;
  (tail_ == nullptr ? head_ : tail_->list_next) = watcher;
  tail_ = watcher;
}

void WatcherList::Remove(Watcher* watcher) {
  (watcher->list_previous == nullptr ? head_ : watcher->list_previous->list_next) = watcher->list_next;
  (watcher->list_next == nullptr ? tail_ : watcher->list_next->list_previous) = watcher->list_previous;
  watcher->list_previous = nullptr;
  watcher->list_next = nullptr;
}

StreamState::~StreamState() {
  absl::MutexLock lock(&mutex);
  Clear();
}

size_t StreamState::Clear() {
  const size_t entries = queued();
  for (size_t i = head_; i < queue_.size(); ++i) queue_[i].watcher->Unref();
  queue_.clear();
  head_ = batches_ = 0;
  total_.Add(-std::exchange(bytes_, 0) - std::exchange(held_bytes_, 0));
  return entries;
}

bool StreamState::HasFewBatches(size_t watcher_count) const {
  return batches_ < kStreamBatches + kStreamBatchesPerWatcher * watcher_count;
}

bool StreamState::HasRoom(size_t watcher_count) const {
  if (queued() == 0) return held_bytes_ == 0 || !total_.exceeded();
  return bytes_ < kStreamBytes && HasFewBatches(watcher_count) && !total_.exceeded();
}

bool StreamState::KeepsUp(size_t watcher_count, int64_t revision) const {
  if (HasRoom(watcher_count) || (queued() > 0 && queue_.back().revision == revision)) return true;
  // Several large values can be applied at once, and the total counts shared events many times. Neither means
  // that the client is slow, so the measured memory decides.
  const int64_t limit = total_.limit();
  return HasFewBatches(watcher_count) && bytes_ < std::max(kStreamBytes, limit / 8) &&
         total_.bytes.load(std::memory_order_relaxed) < 16 * limit && total_.memory != nullptr &&
         total_.memory->used_bytes() < static_cast<int64_t>(total_.budget.bytes() / 2);
}

bool StreamState::HalfEmpty() const {
  return queued() == 0 || (bytes_ < kStreamBytes / 2 && batches_ < kStreamBatches / 2);
}

bool StreamState::CanTake() const {
  return queued() > 0 && (queue_[head_].cursor == nullptr || queue_[head_].cursor->is_measured());
}

void StreamState::Charge(QueuedEvent& event, const QueuedEvent* before) {
  const bool shared = before != nullptr && before->event.data() == event.event.data();
  const size_t size = event.cursor != nullptr ? kCursorBytes : shared ? 0 : event.event.size();
  event.charge = static_cast<uint32_t>(sizeof(QueuedEvent) + size);
  bytes_ += event.charge;
  if (before == nullptr || !event.ContinuesBatchOf(*before)) ++batches_;
}

bool StreamState::Append(std::vector<QueuedEvent>* events) {
  const int64_t bytes_before = bytes_;
  const QueuedEvent* before = queued() > 0 ? &queue_.back() : nullptr;
  for (QueuedEvent& event : *events) Charge(event, std::exchange(before, &event));
  if (queue_.empty()) {
    queue_.swap(*events);
  } else {
    queue_.insert(queue_.end(), std::make_move_iterator(events->begin()),
                  std::make_move_iterator(events->end()));
  }
  events->clear();
  total_.Add(bytes_ - bytes_before);
  return !std::exchange(ready_called, true);
}

bool StreamState::AppendOne(QueuedEvent event) {
  Charge(event, queued() > 0 ? &queue_.back() : nullptr);
  total_.Add(event.charge);
  queue_.push_back(std::move(event));
  return !std::exchange(ready_called, true);
}

std::vector<QueuedEvent> StreamState::TakeSome(size_t max_bytes, bool hold) {
  size_t taken_bytes = 0;
  int64_t charge = 0;
  size_t end = head_;
  while (end < queue_.size()) {
    const QueuedEvent& event = queue_[end];
    const bool next = end == head_ || !event.ContinuesBatchOf(queue_[end - 1]);
    if (end > head_ && taken_bytes >= max_bytes && (next || IsPlanted(PlantedBug::kWatchSplitsRevision)))
      break;
    if (event.cursor != nullptr && !event.cursor->is_measured()) break;
    taken_bytes += event.event.size() + (next ? kResponseHeadBytes : 0);
    if (next && batches_ > 0) --batches_;
    charge += event.charge;
    ++end;
    if (event.cursor != nullptr) break;
  }
  bytes_ -= charge;
  const int64_t released = std::exchange(held_bytes_, hold ? charge : 0) + (hold ? 0 : charge);
  if (released != 0) total_.Add(-released);
  std::vector<QueuedEvent> taken;
  if (head_ == 0 && end == queue_.size() && queue_.capacity() > kKeptEvents) {
    taken.swap(queue_);
    return taken;
  }
  const auto first = queue_.begin() + static_cast<ptrdiff_t>(head_);
  const auto last = queue_.begin() + static_cast<ptrdiff_t>(end);
  taken.assign(std::make_move_iterator(first), std::make_move_iterator(last));
  head_ = end;
  // What was taken is given back in large pieces, so that each event moves a constant number of times.
  if (head_ * 2 >= queue_.size()) {
    queue_.erase(queue_.begin(), last);
    head_ = 0;
    if (queue_.capacity() > kKeptEvents) queue_.shrink_to_fit();
  }
  return taken;
}

}  // namespace kvorum::mvcc
