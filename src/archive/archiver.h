#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "archive/catalog.h"
#include "archive/log_object.h"
#include "archive/moments.h"
#include "archive/recent_log.h"
#include "archive/target.h"
#include "base/env.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "member/ports.h"
#include "raft/types.h"

namespace kvorum::archive {

struct ArchiverOptions {
  ClusterId cluster;
  std::string wal_dir;
  size_t keep_segments = 5;                                         ///< of the log, at least (0: all)
  std::chrono::nanoseconds base_interval = std::chrono::hours(24);  ///< between base copies
  std::chrono::nanoseconds keep{0};                                 ///< how far one can go back; 0: for ever
  uint64_t keep_bytes = 0;                                          ///< the oldest goes beyond; 0: no limit

  // Borrowed.
  Executor* executor = nullptr;  ///< everything runs there, and waits for the target
  const Clock* clock = nullptr;
  Env* env = nullptr;
  Logger* logger = nullptr;
  metrics::Registry* metrics = nullptr;
  const Moments* moments = nullptr;

  /// Whether this member leads: it is he who writes, unless he does not.
  std::function<bool()> is_leader;
  /// Gives a copy of the state of now, on any thread.
  std::function<void(absl::AnyInvocable<void(member::StateCopy)>)> copy_state;
};

/// Keeps a cluster's log in an archive: a base copy of the state now and then, and every committed entry
/// since, in order. Several members may do so at one place: pieces that overlap do no harm, and who does not
/// lead looks only whether somebody else writes. Nothing of the member waits for it: entries wait in memory,
/// within a bound, and beyond it they are read from the member's log, which is not thrown away before the
/// archive has it.
class Archiver {
 public:
  Archiver(ArchiverOptions options, std::unique_ptr<Target> target);

  /// From now on the functions of the options may be called.
  void Start();
  /// Once more writes what is there, where the archive can be reached in a few seconds.
  void Finish();

  /// Committed entries, in order. Returns at once.
  void Take(std::span<const raft::Entry> entries, int64_t revision);

  /// For how long there has been something that the archive does not have. Thread-safe.
  std::chrono::nanoseconds Lag() const;
  /// The log is needed from the entry after this one on. Thread-safe.
  uint64_t position() const { return position_.load(std::memory_order_acquire); }

 private:
  static constexpr size_t kMostWaitingBytes = size_t{32} << 20;

  // On the executor, as all that follows.
  void Turn();
  absl::Status Work();
  absl::Status Refresh();
  void AskForBase();
  absl::Status WriteBase(member::StateCopy copy);
  /// Writes the log up to there, as far as this member has it.
  absl::Status CatchUp(uint64_t index);
  absl::Status WriteLog();
  absl::Status WritePiece(const EncodedLog& log);
  /// Forgets what the archive has. Errors: FailedPrecondition where it is of a cluster with the same id and
  /// another past.
  absl::Status ForgetArchived();
  /// What follows the archive's end; empty where the oldest of it is not in memory any more.
  EncodedLog Recent();
  absl::StatusOr<EncodedLog> ReadLog();
  /// Makes few pieces of many small ones, of those that follow the entry `after` up to `to`.
  absl::Status Join(uint64_t after, uint64_t to);
  absl::Status RemoveBase(const std::string& folder);
  absl::Status Prune();
  void PurgeLog();
  void Report(const absl::Status& status);
  int64_t UnixMilliseconds() const;

  const ArchiverOptions options_;
  const std::unique_ptr<Target> target_;
  const std::string folder_;

  RecentLog recent_{kMostWaitingBytes};
  std::atomic<uint64_t> taken_{0};  ///< the last entry that the member applied
  std::atomic<uint64_t> position_{0};
  std::atomic<int64_t> behind_since_{0};  ///< as the clock's count; 0: it is not

  // Of the executor.
  Catalog catalog_;
  bool led_ = false;    ///< in the last turn
  bool known_ = false;  ///< what the archive has
  raft::Term last_term_;
  MonotonicTime refreshed_{};
  MonotonicTime advanced_{};  ///< when the archive's end last moved, whoever moved it, or was out of reach
  int pieces_since_join_ = 0;
  uint64_t joined_to_ = 0;
  bool failing_ = false;
  std::optional<MonotonicTime> copying_since_;  ///< a copy of the state was asked for
  bool writing_base_ = false;
  std::string last_begun_;  ///< the folder of the base copy
  bool takes_gap_ = false;  // nobody has what follows the archive's end: the next base copy begins anew
  std::optional<MonotonicTime> pruned_;
  metrics::Counter& failures_;
};

}  // namespace kvorum::archive
