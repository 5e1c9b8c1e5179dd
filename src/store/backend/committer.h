#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "store/backend/backlog.h"
#include "store/backend/online_copy.h"

namespace kvorum::backend {

/// The thread that commits the backlog to LMDB. No other thread changes or replaces the file.
class Committer {
 public:
  /// Receives a replaced file after its last view has closed.
  using Discard = std::function<void(std::shared_ptr<LmdbEnv>)>;

  /// Borrows `options` and `backlog`.
  Committer(const LmdbOptions* options, Backlog* backlog, const Sizes& sizes, Discard discard);

  /// Commits the remaining changes, and closes the file. Returns the failure, if any.
  absl::Status Stop();
  bool is_running() const { return thread_.joinable(); }

  // Thread-safe.

  Sizes sizes() const;
  std::optional<MonotonicTime> committing_since() const;
  /// See Backend::FindFile.
  absl::Status FindFile() const;
  /// As in Backend.
  void MarkCompressedWal(bool is_marked, Backlog::Done done);

  // These wait for the end of the current commit. The new file is in kNewDatabaseDirectory.

  /// Repeats all further commits in `copy`. Null stops the mirroring.
  void MirrorTo(std::shared_ptr<OnlineCopy> copy);
  /// Switches to the copy. REQUIRES: the copy is complete
  absl::Status TakeCopy(absl::FunctionRef<absl::Status(LmdbEnv&)> approve);
  /// See Backlog::SwitchContent.
  absl::Status TakeReplacement(std::shared_ptr<LmdbEnv> env, AppliedPosition position);

 private:
  struct Metrics {
    explicit Metrics(metrics::Registry& registry);
    metrics::Histogram& commit;
    metrics::Histogram& commit_rebalance;
    metrics::Histogram& commit_spill;
    metrics::Histogram& commit_write;
    metrics::Gauge& total_bytes;
    metrics::Gauge& in_use_bytes;
  };

  absl::Status BetweenCommits(absl::FunctionRef<absl::Status()> call) const;
  void Run();
  void CommitSealed();
  absl::Status Write(LmdbEnv& env, const Backlog::Buffers& batch);
  void Fail(const absl::Status& status);
  /// Makes the new database the one that is found at the next start.
  absl::Status MoveIntoPlace(LmdbEnv& env);
  void LockNewPages(LmdbEnv& env);
  void UpdateSizes(LmdbEnv& env);
  void TakeSizes(const Sizes& sizes);
  /// Drops buffers and files that no view has any more.
  void Reap();

  const LmdbOptions& options_;
  Backlog& backlog_;
  const Discard discard_;
  Metrics metrics_;

  std::atomic<MonotonicTime> committing_since_{MonotonicTime()};
  std::atomic<int64_t> reclaimable_bytes_{0};
  std::atomic<int64_t> in_use_bytes_{0};
  std::atomic<int64_t> other_bytes_{0};
  std::atomic<int64_t> file_bytes_{0};
  std::atomic<int64_t> free_bytes_{0};

  // Owned by the committer's thread.
  bool lock_failed_ = false;
  std::shared_ptr<OnlineCopy> copy_;  // shared with the thread that copies
  Backlog::Buffers retired_buffers_;
  std::vector<std::shared_ptr<LmdbEnv>> retired_envs_;

  std::thread thread_;
};

}  // namespace kvorum::backend
