#pragma once

#include <map>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "node/member/member.h"
#include "node/member/ports.h"
#include "node/member/shared_state.h"
#include "store/apply/quota.h"
#include "store/mvcc/store.h"

namespace kvorum::member {

/// Runs scheduled compactions in small steps between the entries that are applied, and tells those who wait
/// for the end. Lives on the apply executor; nothing here is thread-safe.
class Compactor {
 public:
  Compactor(mvcc::Store* store, apply::Quota* quota, const SharedState* shared, const MemberOptions& options,
            const Ports& ports)
      : store_(store), quota_(quota), shared_(shared), options_(options), ports_(ports) {}

  /// Goes on with what the store has scheduled.
  void Run();
  /// `done` when everything up to `revision` is removed, durably. REQUIRES: a compaction to `revision` or
  /// later was accepted.
  void Wait(int64_t revision, absl::AnyInvocable<void(absl::Status)> done);
  /// Nothing is compacted until `Resume`, by when the store may be another.
  void Pause() { paused_ = true; }
  void Resume();
  void Stop(const absl::Status& status);

 private:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  /// A step after the other, with turns for others in between; then begins to remove.
  void Hash();
  void Step();
  void ReleasePausedWatchersLater();
  void StepWhenDurable();
  void Finished();
  void RestoreQuotaWhenDurable();

  mvcc::Store* const store_;
  apply::Quota* const quota_;
  const SharedState* const shared_;
  const MemberOptions options_;
  const Ports ports_;
  bool running_ = false;
  bool stopped_ = false;
  bool paused_ = false;
  Executor::TimerId timer_ = 0;
  std::optional<Executor::TimerId> release_timer_;
  int steps_ = 0;
  std::multimap<int64_t, Done> waiting_;  // by revision
};

}  // namespace kvorum::member
