#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/thread_executor.h"
#include "store/backend/backlog.h"
#include "store/backend/committer.h"

namespace kvorum::backend {

/// Writes new database files for the committer, one at a time, on a dedicated thread. Thread-safe.
class Rewriter {
 public:
  using Done = Backlog::Done;

  /// Borrows everything.
  Rewriter(const LmdbOptions* options, Backlog* backlog, Committer* committer);

  // As in Backend.
  void SetQuota(StoredBytes quota) { quota_.store(quota); }
  void Defragment(Done done) ABSL_LOCKS_EXCLUDED(mutex_);
  void Replace(std::unique_ptr<ReadView> content, AppliedPosition position, Done done)
      ABSL_LOCKS_EXCLUDED(mutex_);

  /// Closes a replaced file. REQUIRES: `env` has no other owner
  void Discard(std::shared_ptr<LmdbEnv> env) ABSL_LOCKS_EXCLUDED(mutex_);
  /// Cancels the running rewrite, and joins the thread. REQUIRES: the committer is running
  void Stop() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  /// Returns OK if a rewrite may begin or continue.
  absl::Status MayRewrite() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Calls `done` on the committer's thread.
  void Refuse(absl::Status status, Done done);
  void Post(absl::AnyInvocable<void()> rewrite) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void PostDefragmentation() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// The directory is empty.
  absl::StatusOr<std::string> MakeDirectoryForNewDatabase() const;
  /// Returns how many bytes the copy must leave free on the disk.
  absl::StatusOr<uint64_t> CheckSpaceForCopy() const;
  absl::Status CheckQuota(LmdbEnv& copy) const;
  /// For a copy of `content`; null stands for the database itself.
  absl::StatusOr<DictionaryPlan> PlanDictionaries(ReadView* content) ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status RunDefragment() ABSL_LOCKS_EXCLUDED(mutex_);
  absl::Status RunReplace(ReadView& content, AppliedPosition position) ABSL_LOCKS_EXCLUDED(mutex_);
  /// A new database with `content`, in `directory`.
  absl::StatusOr<std::shared_ptr<LmdbEnv>> Copy(ReadView& content, AppliedPosition position,
                                                const std::string& directory) ABSL_LOCKS_EXCLUDED(mutex_);

  const LmdbOptions& options_;
  Backlog& backlog_;
  Committer& committer_;
  metrics::Histogram& defragment_duration_;
  metrics::Gauge& defragment_in_flight_;
  std::atomic<StoredBytes> quota_{StoredBytes(0)};

  mutable absl::Mutex mutex_;  // taken before the backlog's
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  bool defragmenting_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Done> waiting_ ABSL_GUARDED_BY(mutex_);   ///< for the next defragmentation
  int rewrites_ ABSL_GUARDED_BY(mutex_) = 0;            ///< posted and not finished
  OnlineCopy* copy_ ABSL_GUARDED_BY(mutex_) = nullptr;  ///< the running copy
  std::unique_ptr<ThreadExecutor> thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::backend
