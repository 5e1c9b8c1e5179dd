#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "absl/functional/any_invocable.h"
#include "archive/archive_state.h"
#include "archive/own_log.h"
#include "archive/survey.h"
#include "archive/upkeep.h"
#include "base/env.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "member/ports.h"

namespace kvorum::archive {

struct ArchiverOptions {
  ClusterId cluster;
  std::string origin;  ///< the point that this member was restored to, if any
  std::string wal_dir;
  size_t keep_segments = 5;                                         ///< of the log, at least (0: all)
  std::chrono::nanoseconds base_interval = std::chrono::hours(24);  ///< between base copies
  std::chrono::nanoseconds keep{0};                                 ///< how far one can go back; 0: for ever
  uint64_t keep_bytes = 0;                                          ///< the oldest goes beyond; 0: no limit
  Codec codec = Codec::kDeflate;

  // Borrowed.
  Executor* executor = nullptr;  ///< everything runs there, and waits for the target
  const Clock* clock = nullptr;
  Env* env = nullptr;
  Logger* logger = nullptr;
  metrics::Registry* metrics = nullptr;

  std::function<uint64_t()> free_bytes;  ///< of the log's disk; null: there is always room
  std::function<bool()> is_leader;
  std::function<bool()> is_alone;
  /// Tells an index that nothing lies beyond which was acknowledged before the call, or 0; on any thread.
  std::function<void(absl::AnyInvocable<void(uint64_t)>)> confirm;
  /// Gives a copy of the state of now, on any thread.
  std::function<void(absl::AnyInvocable<void(member::StateCopy)>)> copy_state;
};

/// Keeps a cluster's log in an archive: a base copy of the state now and then, and every committed entry
/// since, in order. It adds only to a timeline whose end is in this member's log, and else begins a new one.
///
/// The leader writes, and keeps the timeline's head up to date. The others read the head, and write if it
/// stands still; pieces that overlap do no harm. After anything unexpected a member forgets what it knew of
/// the archive, and surveys it again. Nothing of the member waits for any of this.
class Archiver {
 public:
  Archiver(ArchiverOptions options, std::unique_ptr<Target> target);

  /// From now on the functions of the options may be called.
  void Start();
  /// Once more writes what is there, where the archive can be reached in a few seconds.
  void Finish();

  /// Committed entries, in order. Returns at once.
  void Take(std::span<const raft::Entry> entries, int64_t revision);
  /// A snapshot has taken the member there.
  void Skip(const RecentLog::State& state);
  /// Thread-safe.
  member::ArchiveStatus status() const { return state_.status(); }

 private:
  /// The answer to ArchiverOptions::confirm.
  struct Confirmed {
    uint64_t round = 0;
    int64_t unix_ms = 0;  ///< when it was asked for
    uint64_t index = 0;
  };

  // On the executor.
  void Turn();
  void Report(const absl::Status& status);
  absl::Status Work();
  /// For how long there has been something to write, and nobody has written.
  std::chrono::nanoseconds Stalled() const;
  void Confirm();
  int64_t UnixMilliseconds() const;
  /// A timeline whose head is older has no writer.
  int64_t SilentMilliseconds() const;
  void PurgeLog();

  // Which timeline, and where it ends.
  absl::Status FindTimeline(bool writes);
  absl::Status Adopt(Timeline timeline, const Tip& end);
  absl::Status DiscardStrays(Timeline* timeline, const Catalog& known);
  absl::Status FollowHead();
  void Forget();
  void MoveEnd(const Tip& end);
  void Publish();

  // Writing.
  absl::Status Write(bool leads);
  absl::Status WriteLog();
  absl::Status WriteHead();
  void AskForBase();
  absl::Status AddBase(member::StateCopy copy);
  absl::Status KeepUp();

  const ArchiverOptions options_;
  const std::unique_ptr<Target> target_;
  /// How often an idle archive is looked after.
  const std::chrono::nanoseconds tick_;
  OwnLog log_;
  ArchiveState state_;
  std::atomic<bool> finishing_{false};

  // Of the executor.
  bool led_ = false;  ///< in the last turn
  bool failing_ = false;
  MonotonicTime advanced_{};  ///< when the archive's end last moved, whoever moved it, or was out of reach
  MonotonicTime looked_{};    ///< at the head, or at all timelines
  uint64_t rounds_ = 0;       ///< of Confirm
  bool is_confirming_ = false;
  Confirmed confirmed_;

  std::optional<Survey> survey_;  ///< that waits for Confirm, or for the member
  uint64_t rounds_at_survey_ = 0;
  uint64_t surveyed_bytes_ = 0;
  MonotonicTime next_survey_{};

  /// The timeline that was this member's last; whether it still is, as far as known; and how far it reaches.
  Timeline timeline_;
  bool is_known_ = false;
  Tip end_;
  MonotonicTime written_{};       ///< by this member
  bool has_catalog_ = false;      ///< nobody else is known to have written since it was listed
  std::optional<Timeline> next_;  ///< to be begun by the next base copy
  int pieces_since_join_ = 0;
  uint64_t joined_to_ = 0;

  std::optional<MonotonicTime> copying_since_;  ///< a copy of the state was asked for
  bool writing_base_ = false;
  std::string unfinished_;  ///< the folder of the last base copy, if that has failed
  bool takes_gap_ = false;  ///< nobody has what follows the archive's end: the next base copy begins anew

  Scrub scrub_;
  MonotonicTime next_scrub_{};
  MonotonicTime next_prune_{};
};

}  // namespace kvorum::archive
