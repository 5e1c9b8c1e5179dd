#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "replication/catch_up.h"
#include "replication/core.h"
#include "replication/inbox.h"
#include "replication/memory_log.h"
#include "replication/outbox.h"
#include "replication/ports.h"
#include "replication/repeated_acks.h"
#include "replication/stage_times.h"
#include "wal/log_storage.h"

namespace kvorum::replication {

/// Takes entries, the hard state and snapshot records from the core to the disk, and from there into the log
/// in memory:
///
///     Append ─▶ LogStorage::Enqueue, or FlushInline ─▶ Inbox ─▶ OnAppended ─▶ MemoryLog, responses
///
/// A member without followers writes its log on the Raft thread, which saves two thread switches and keeps
/// nobody waiting.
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
  /// Makes the writes that the Raft thread does itself. Waits for the disk.
  void FlushInline();
  void OnAppended(Appended&& appended);
  /// Tells the state machine how far the log is durable. To be called before it gets entries that are not.
  void PublishDurableIndex();

  /// Whether something waits for the end of a write, so that the loop has to wake up for it.
  bool AwaitsWrites() const;
  /// So many entries wait for a quorum, the disk, the state machine or a lagging voter that a leader takes no
  /// more proposals.
  bool IsBehind() const;
  /// So many writes wait that a follower takes no message whose answer would be another.
  bool IsClogged() const;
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
  /// Lets the WAL go up to the last snapshot, as far as no follower needs it.
  void ReleaseWal();

  /// REQUIRES: between two turns
  void CheckInvariants() const;

 private:
  /// REQUIRES: `write.done` begins by calling OnWritten
  void Submit(wal::LogStorage::Write&& write);
  /// On the storage's thread. Returns false if the write failed, and with it the member.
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
  // While a snapshot is being installed, the core must not hear that later entries are on disk: it would
  // forget where they end. Invariant: nothing is held back unless installing_ > 0.
  size_t installing_ = 0;
  std::vector<raft::Message> after_install_;

  mutable absl::Mutex mutex_;
  std::deque<MonotonicTime> write_starts_ ABSL_GUARDED_BY(mutex_);
  /// The first of them, or the end of time. An atomic, because each get asks for the member's status.
  std::atomic<MonotonicTime> oldest_write_{MonotonicTime::max()};
};

}  // namespace kvorum::replication
