#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "node/member/member.h"
#include "node/member/ports.h"
#include "store/mvcc/store.h"

namespace kvorum::member {

/// Runs scheduled compactions in small steps between the entries that are applied, and tells those who wait
/// for the end. Lives on the apply executor; only `is_settled` is thread-safe.
class Compactor {
 public:
  Compactor(mvcc::Store* store, const MemberOptions& options, const Ports& ports)
      : store_(store), options_(options), ports_(ports) {}

  /// Goes on with what the store has scheduled.
  void Run();
  /// `done` when everything up to `revision` is removed, durably. REQUIRES: a compaction to `revision` or
  /// later was accepted.
  void Wait(int64_t revision, absl::AnyInvocable<void(absl::Status)> done);
  /// Nothing is compacted until `Resume`, by when the store may be another.
  void Pause() { paused_ = true; }
  void Resume();
  void Stop(const absl::Status& status);
  /// Whether the database's size no longer includes compacted history.
  bool is_settled() const { return removed_revision_->load() >= store_->compact_revision(); }

 private:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  /// A step after the other, with turns for others in between; then begins to remove.
  void Hash();
  void Step();
  void ReleasePausedWatchersLater();
  void StepWhenDurable();
  void Finished();

  mvcc::Store* const store_;
  const MemberOptions options_;
  const Ports ports_;
  bool running_ = false;
  bool stopped_ = false;
  bool paused_ = false;
  Executor::TimerId timer_ = 0;
  std::optional<Executor::TimerId> release_timer_;
  int steps_ = 0;
  /// Of the last compaction that is finished and committed. Shared with the backend's callback.
  const std::shared_ptr<std::atomic<int64_t>> removed_revision_ = std::make_shared<std::atomic<int64_t>>(-1);
  std::multimap<int64_t, Done> waiting_;  // by revision
};

}  // namespace kvorum::member
