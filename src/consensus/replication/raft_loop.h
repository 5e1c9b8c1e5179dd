#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "consensus/replication/confirmations.h"
#include "consensus/replication/core.h"
#include "consensus/replication/elections.h"
#include "consensus/replication/inbox.h"
#include "consensus/replication/log_claims.h"
#include "consensus/replication/log_pipeline.h"
#include "consensus/replication/outbox.h"
#include "consensus/replication/ports.h"
#include "consensus/replication/proposal_queue.h"
#include "consensus/replication/read_index.h"
#include "consensus/replication/shared_state.h"
#include "consensus/replication/state_publisher.h"

namespace kvorum::replication {

/// A replicated log. Other threads put their input into the inbox. Each turn of the Raft thread passes that
/// input to the core, and dispatches the output in parallel: entries to the disk, messages to the peers, and
/// committed entries to the state machine.
///
/// Public methods are thread-safe. After Stop they do nothing, except that callbacks with a status get an
/// error. Before destroying the loop, stop the loop, the log's storage and the executor, in that order.
class RaftLoop {
 public:
  /// All borrowed.
  struct Ports {
    Executor* executor = nullptr;  ///< the Raft thread
    wal::LogStorage* log = nullptr;
    WalFiles wal{};
    SnapshotWriter* snapshots = nullptr;
    Transport* transport = nullptr;  ///< null if there are no other members
    StateMachine* state_machine = nullptr;
    Waiters* waiters = nullptr;
    SharedState* state = nullptr;
    Random* random = nullptr;
    Logger* logger = nullptr;
    metrics::Registry* metrics = nullptr;
    StageTimes* stage_times = nullptr;  ///< may be null
    /// A write to the WAL or to a snapshot file has failed. Must set SharedState::failed.
    std::function<void(const absl::Status&)> on_failure;
    /// `message` contradicts this member's log. Runs on the Raft thread, and sets SharedState::failed if the
    /// member must not go on.
    std::function<void(const LogClaim& claim, const raft::Message& message)> on_claim;
  };
  static absl::StatusOr<std::unique_ptr<RaftLoop>> Create(const Core::Setup& setup,
                                                          std::unique_ptr<raft::MemoryStorage> log,
                                                          const Options& options, const Ports& ports);

  /// Starts ticking.
  void Start();
  /// `done` runs on the Raft thread.
  void Stop(absl::AnyInvocable<void()> done);

  // For clients.

  /// Keeps the order, and moves from `proposals`.
  void Propose(std::span<Proposal> proposals);
  void ProposeConfChange(const raft::ConfChange& change, MonotonicTime deadline);
  /// The change is dropped unless this member leads, and the membership is unchanged since `decision`.
  void ProposeConfChange(const raft::ConfChangeV2& change, MonotonicTime deadline,
                         ConfChangeProposal::Decision decision);
  /// Calls `done` when this member has applied everything that was committed anywhere before the call. `done`
  /// runs on the Raft thread, on the thread that brings the leader's answer, or inside the call.
  void ConfirmRead(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) {
    reads_.Confirm({.deadline = deadline, .done = std::move(done)});
  }
  /// As ConfirmRead, but each of those entries has been either applied or shown to the preview function.
  void ConfirmReadAhead(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) {
    reads_.Confirm({.deadline = deadline, .done = std::move(done), .is_ahead = true});
  }
  /// `preview` runs on the Raft thread, for committed entries in their order. REQUIRES: before Start
  void SetPreview(ReadIndex::Preview preview) { reads_.SetPreview(std::move(preview)); }
  /// Returns false once stopped.
  bool TransferLeadership(raft::NodeId to);
  /// See raft::RawNode::Resign.
  void Resign();
  const Confirmations& confirmations() const { return confirmations_; }
  /// `done` runs on the Raft thread. Errors: StoppedError.
  void GetStatus(absl::AnyInvocable<void(absl::StatusOr<raft::Status>)> done);
  void SetAckedIndexes(AckedIndexes::Map acked);
  /// See only_voter.h.
  void SetOnlyVoterSince(raft::Index index);
  /// Fails overdue reads while the Raft thread is stalled. Normally, each tick does that.
  void ExpireReads(MonotonicTime now) { reads_.OnTick(now); }
  std::optional<MonotonicTime> OldestWrite() const { return log_.OldestWrite(); }

  // For the transport.

  void Receive(raft::Message&& message);
  void ReportUnreachable(raft::NodeId id);
  void ReportGone(raft::NodeId id);
  void ReportSnapshot(raft::NodeId id, bool finished);

  // For the state machine.

  /// Passes an accepted or refused (node ID 0) change to the core, before the entry is reported as applied.
  void ApplyConfChange(raft::ConfChangeV2 change);
  /// Runs `task` on the Raft thread, once the core knows of all that was applied before the call.
  void AfterApplied(Executor::Task task);
  /// The first entry of `term` was applied. Retries the proposals lost with the previous leader.
  void OnTermApplied(raft::Term term);
  /// Everything up to `point` is applied, durably or not, so the log in memory may be compacted.
  void CompactMemory(SnapshotPoint point);
  /// Writes a snapshot file and the WAL record, and releases the earlier WAL. `done` runs on the Raft thread,
  /// unless the member fails; `saved` is false if a newer snapshot came from the leader meanwhile.
  /// REQUIRES: all entries up to `point` are applied durably
  void SaveSnapshot(SnapshotPoint point, absl::AnyInvocable<void(bool saved)> done);

  /// Stops the process if an invariant of any part does not hold. REQUIRES: no other call and no task of the
  /// Raft thread is running
  void CheckInvariants() const;

 private:
  RaftLoop(std::unique_ptr<Core> core, std::unique_ptr<raft::MemoryStorage> log, uint64_t first_read_round,
           const Options& options, const Ports& ports);

  bool failed() const { return ports_.state->failed.load(std::memory_order_relaxed); }
  void PostConfChange(raft::Entry entry, ConfChangeProposal proposal);
  bool RemoveInvalidEntries(raft::Message& proposal) const;

  // On the Raft thread.
  void Turn();
  void Consume(Inbox::Batch& batch);
  void Step(raft::Message&& message);
  void OnClaim(const LogClaim& claim, raft::Message&& message);
  void HandleReady();
  void OnSoftStateChange(const raft::SoftState& before);
  void PublishState();
  /// Passes a message to the log or the state machine. Returns false if the message is for the outbox.
  bool DispatchLocal(raft::Message& message);
  Inbox::Wakeups NeededWakeups() const;
  void Tick();

  const Options options_;
  const Ports ports_;
  metrics::Counter& late_heartbeats_;

  const std::unique_ptr<Core> core_;
  Inbox inbox_;
  Outbox outbox_;
  LogPipeline log_;
  ProposalQueue proposals_;
  ReadIndex reads_;
  Elections elections_;
  StatePublisher publisher_;
  Confirmations confirmations_{core_.get()};

  // Owned by the Raft thread.
  uint64_t unreported_bytes_ = 0;  // passed to the state machine since the last completion
  bool ticking_ = false;
  Executor::TimerId tick_timer_ = 0;
  MonotonicTime last_tick_;
};

}  // namespace kvorum::replication
