#include "node/member/compactor.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace kvorum::member {
namespace {

/// Of the applier's time a step and the pause behind it leave so many parts to others, for one that it takes.
constexpr int kPartsForOthers = 4;
constexpr auto kShortestPause = std::chrono::microseconds(100);
/// So many steps go to the disk together. The next ones wait for them, so that removals never fill the buffer
/// that writes need.
constexpr int kStepsInCommit = 32;
/// A watcher that reads nothing for this long counts as paused.
constexpr auto kPausedWatcherTime = std::chrono::seconds(3);

}  // namespace

void Compactor::Run() {
  if (stopped_ || !store_->compacting()) return;
  // A member that catches up applies later writes long before it has removed the history, even if it has been
  // elected meanwhile. The member that led at this compaction still enforces the quota.
  if (!shared_->is_leader() || shared_->applied_leader_term.load() != shared_->term.load())
    quota_->AwaitCompaction(true);
  if (std::exchange(running_, true)) return;
  Hash();
}

void Compactor::Hash() {
  ports_.background_executor->Post([this] {
    const absl::StatusOr<bool> more = store_->HashCompactionStep();
    if (more.ok() && *more) return Hash();
    if (!more.ok()) {
      KVORUM_LOG(*ports_.logger, kError, "failed to hash a compaction", {"error", more.status().ToString()});
    }
    ports_.apply_executor->Post([this] { Step(); });
  });
}

void Compactor::Step() {
  if (stopped_) return;
  if (paused_) {
    running_ = false;
    return;
  }
  ReleasePausedWatchersLater();
  const MonotonicTime start = ports_.clock->Now();
  if (!store_->CompactStep(options_.compaction_batch_limit)) {
    running_ = false;
    return Finished();
  }
  if (store_->TakeCompactionCommit()) return StepWhenDurable();
  std::chrono::nanoseconds pause = options_.compaction_sleep_interval;
  if (pause == std::chrono::nanoseconds(0)) {
    if (++steps_ % kStepsInCommit == 0) return StepWhenDurable();
    pause =
        std::max<std::chrono::nanoseconds>(kPartsForOthers * (ports_.clock->Now() - start), kShortestPause);
  }
  timer_ = ports_.apply_executor->PostAfter(pause, [this] { Step(); });
}

void Compactor::ReleasePausedWatchersLater() {
  if (release_timer_) return;
  release_timer_ = ports_.apply_executor->PostAfter(kPausedWatcherTime, [this] {
    release_timer_.reset();
    if (store_->watch_hub().ReleasePaused()) ReleasePausedWatchersLater();
  });
}

void Compactor::StepWhenDurable() {
  ports_.backend->Commit([this](const absl::Status&) { ports_.apply_executor->Post([this] { Step(); }); });
}

void Compactor::Resume() {
  paused_ = false;
  Run();
  if (!running_) Finished();
}

void Compactor::Wait(int64_t revision, Done done) {
  waiting_.emplace(revision, std::move(done));
  if (!store_->compacting() && !paused_) Finished();
}

void Compactor::RestoreQuotaWhenDurable() {
  ports_.backend->Commit([this, revision = store_->compact_revision()](const absl::Status&) {
    ports_.apply_executor->Post([this, revision] {
      if (!paused_ && revision == store_->compact_revision()) quota_->AwaitCompaction(false);
    });
  });
}

void Compactor::Finished() {
  if (quota_->awaits_compaction() && !store_->compacting()) RestoreQuotaWhenDurable();
  auto reached = std::make_shared<std::vector<Done>>();  // shared with the backend's callback alone
  const auto end = waiting_.upper_bound(store_->compact_revision());
  for (auto it = waiting_.begin(); it != end; ++it) reached->push_back(std::move(it->second));
  waiting_.erase(waiting_.begin(), end);
  if (reached->empty()) return;
  ports_.backend->Commit([reached](absl::Status status) {
    for (Done& done : *reached) done(status);
  });
}

void Compactor::Stop(const absl::Status& status) {
  stopped_ = true;
  ports_.apply_executor->CancelTimer(timer_);
  if (release_timer_) ports_.apply_executor->CancelTimer(*release_timer_);
  for (auto& [revision, done] : std::exchange(waiting_, {})) done(status);
}

}  // namespace kvorum::member
