#include "api/v2/event_dispatcher.h"

#include <algorithm>
#include <utility>

#include "api/v2/key_watch.h"

namespace kvorum::api_v2 {
namespace {

/// Watches served before yielding to other work. Each response takes one memory block, and a loop keeps up to
/// this many blocks for the next turn.
constexpr size_t kDeliveriesPerTurn = 32;

}  // namespace

void EventDispatcher::Dispatch(KeyWatch* watch, const std::shared_ptr<const std::string>& body) {
  watch->dispatched_.fetch_add(1, std::memory_order_relaxed);
  bool first = false;
  {
    absl::MutexLock lock(&mutex_);
    first = waiting_.watches.empty();
    if (first || waiting_.runs.back().body != body) waiting_.runs.push_back({body, 0});
    waiting_.watches.push_back(watch);
    waiting_.runs.back().end = waiting_.watches.size();
  }
  if (first) Post();
}

void EventDispatcher::Post() {
  loop_.Post([self = shared_from_this()] { self->Deliver(); });
}

void EventDispatcher::Batch::Remove(KeyWatch* watch) {
  std::replace(watches.begin(), watches.end(), watch, {});
}

void EventDispatcher::Forget(KeyWatch* watch) {
  if (watch->dispatched_.load(std::memory_order_relaxed) == 0) return;
  delivering_.Remove(watch);
  absl::MutexLock lock(&mutex_);
  waiting_.Remove(watch);
}

void EventDispatcher::Deliver() {
  // One call of Deliver is posted for each non-empty batch.
  if (!std::exchange(turn_begun_, true)) loop_.AtTurnEnd(shared_from_this());
  if (delivering_.watches.empty()) {
    absl::MutexLock lock(&mutex_);
    std::swap(delivering_, waiting_);
  }
  Bytes body;
  for (size_t served = 0; served < kDeliveriesPerTurn && next_watch_ < delivering_.watches.size(); ++served) {
    const Batch::Run& run = delivering_.runs[next_run_];
    if (body.is_null() && run.body != nullptr) body = Bytes::Copy(*run.body);
    KeyWatch* const watch = delivering_.watches[next_watch_++];
    if (next_watch_ == run.end) ++next_run_;
    if (watch != nullptr) {
      watch->dispatched_.fetch_sub(1, std::memory_order_relaxed);
      watch->Deliver(body);
    }
    if (next_watch_ == run.end) body = Bytes();
  }
  if (next_watch_ < delivering_.watches.size()) return Post();
  next_watch_ = next_run_ = 0;
  if (delivering_.watches.size() > kDeliveriesPerTurn) {
    delivering_ = Batch();
  } else {
    delivering_.watches.clear();
    delivering_.runs.clear();
  }
}

void EventDispatcher::OnTurnEnd() {
  turn_begun_ = false;
  ++turn_;
}

}  // namespace kvorum::api_v2
