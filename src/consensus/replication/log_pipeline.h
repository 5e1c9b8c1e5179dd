#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "consensus/replication/catch_up.h"
#include "consensus/replication/core.h"
#include "consensus/replication/inbox.h"
#include "consensus/replication/memory_log.h"
#include "consensus/replication/outbox.h"
#include "consensus/replication/ports.h"
#include "consensus/replication/repeated_acks.h"
#include "consensus/replication/stage_times.h"
#include "consensus/wal/log_storage.h"

namespace kvorum::replication {

/// Takes entries, the hard state and snapshot records from the core to the disk, and from there into the log
/// in memory:
///
///     Append ─▶ LogStorage::Enqueue, or FlushInline ─▶ Inbox ─▶ OnAppended ─▶ MemoryLog, responses
///
/// A member without followers writes its log on the Raft thread, which saves two thread switches and keeps
/// no peer waiting.
///
/// On the Raft thread only, except where noted.
class LogPipeline {
 public:
  /// All borrowed.
  struct Parts {
    Core* core = nullptr;
    Inbox* inbox = nullptr;
    Outbox* outbox = nullptr;
    StateMachine* state_machine = nullptr;
    wal::LogStorage* storage = nullptr;
    WalFiles wal{};
    SnapshotWriter* snapshots = nullptr;
    const Transport* transport = nullptr;  ///< may be null
    const Clock* clock = nullptr;
    Logger* logger = nullptr;
    StageTimes* stage_times = nullptr;                    ///< may be null
    std::function<void(const absl::Status&)> on_failure;  ///< on any thread
  };
  LogPipeline(Parts parts, std::unique_ptr<raft::MemoryStorage> log, const Options& options);

  /// Takes a message of the core to raft::kAppendThread.
  void Append(raft::Message&& message);
  /// Writes a commit index that no other write has carried yet.
  void FlushHardState();
  /// Performs the inline writes. Blocks on the disk.
  void FlushInline();
  void OnAppended(Appended&& appended);
  /// Reports the durable index to the state machine. Call before handing over entries that are not durable.
  void PublishDurableIndex();

  /// Whether the loop must wake up when a write completes.
  bool AwaitsWrites() const;
  /// Whether a leader must delay proposals, because the backlog is full or a lagging voter throttles writes.
  bool IsBehind() const;
  /// Whether so many writes are queued that a follower must drop messages that could cause another write.
  bool IsWriteQueueFull() const;
  /// Whether a follower has to ignore an append, because its disk or state machine is too far behind. The
  /// leader sends the entries again once the follower answers.
  bool IgnoresAppends();
  /// When the oldest write that is under way began. Thread-safe.
  std::optional<MonotonicTime> OldestWrite() const;

  /// Compacts the log in memory at `point`, as soon as the entries up to there are durable.
  void ScheduleCompaction(SnapshotPoint point);
  void CompactIfDue();
  /// See RaftLoop::SaveSnapshot.
  void SaveSnapshot(SnapshotPoint point, absl::AnyInvocable<void(bool saved)> done);

  CatchUp& catch_up() { return catch_up_; }
  /// Releases the WAL up to the last snapshot, except for entries that followers need.
  void ReleaseWal();

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  /// REQUIRES: `write.done` begins by calling OnWritten
  void Submit(wal::LogStorage::Write&& write);
  /// On the storage's thread. Returns false if the write failed, which is fatal.
  bool OnWritten(const absl::Status& status);
  void Note(StageTimes::Stage stage, const std::vector<raft::Entry>& entries) const;
  void Install(Appended&& appended);
  void OnInstalled(std::vector<raft::Message> responses);
  void WriteSnapshotRecord(raft::SnapshotMetadata metadata, absl::AnyInvocable<void(bool saved)> done);
  /// The entries that are not both durable and applied.
  uint64_t BacklogBytes() const;

  const Parts parts_;
  Core& core_;

  MemoryLog log_;
  CatchUp catch_up_;
  RepeatedAcks repeated_acks_;
  std::vector<wal::LogStorage::Write> inline_writes_;
  bool hard_state_unwritten_ = false;  // only the commit index has moved since the last write
  uint64_t unwritten_bytes_ = 0;       // submitted, and not back through OnAppended
  size_t unwritten_count_ = 0;         // likewise
  bool ignores_appends_ = false;
  raft::Index saved_snapshot_;
  raft::Index released_;
  raft::Index last_snapshot_record_;
  raft::Index published_durable_;
  std::optional<SnapshotPoint> due_compaction_;
  // While a snapshot is being installed, Raft must not learn that later entries are durable, or Raft would
  // lose the end of the log. Invariant: `after_install_` is empty unless installing_ > 0.
  size_t installing_ = 0;
  std::vector<raft::Message> after_install_;

  mutable absl::Mutex mutex_;
  std::deque<MonotonicTime> write_starts_ ABSL_GUARDED_BY(mutex_);
  /// The front of `write_starts_`, or the maximum. Atomic, because each get reads the member's status.
  std::atomic<MonotonicTime> oldest_write_{MonotonicTime::max()};
};

}  // namespace kvorum::replication
