#pragma once

#include <deque>
#include <functional>
#include <vector>

#include "consensus/replication/raft_loop.h"
#include "node/member/compactor.h"
#include "node/member/compression_switch.h"
#include "node/member/dictionary_guard.h"
#include "node/member/pending_requests.h"
#include "node/member/snapshot_installer.h"
#include "node/member/v2_gate.h"
#include "store/apply/entry_applier.h"
#include "store/apply/state.h"

namespace kvorum::member {

/// Applies committed entries on the apply executor, delivers the results, and triggers snapshots. The only
/// writer of the state; apply/ defines the effects. Public methods are thread-safe.
class ApplyLoop final : public replication::StateMachine {
 public:
  struct Parts {
    apply::State* state = nullptr;
    PendingRequests* requests = nullptr;
    V2Gate* v2_gate = nullptr;
    SnapshotInstaller* installer = nullptr;
    Compactor* compactor = nullptr;
    CompressionSwitch* compression = nullptr;
    DictionaryGuard* dictionaries = nullptr;
    SharedState* shared = nullptr;
    Metrics* metrics = nullptr;
    raft::Index snapshot_index;         ///< where the log begins
    uint64_t bytes_since_snapshot = 0;  ///< of the entries that the database has applied since then
    bool was_imported = false;          ///< see StartState
    /// Called on the apply executor when this member leads and has applied all entries of earlier terms.
    std::function<void()> on_leading;
  };
  ApplyLoop(const Parts& parts, const MemberOptions& options, const Ports& ports);

  /// REQUIRES: Start has not been called
  void Connect(replication::RaftLoop* loop) { loop_ = loop; }

  /// Resumes an interrupted compaction.
  void Start();
  /// Fails all pending requests and calls `done`, on the apply executor.
  void Stop(absl::AnyInvocable<void()> done);

  void Apply(std::vector<raft::Entry> entries, bool idle, absl::AnyInvocable<void()> applied) override;
  absl::Status Validate(const raft::Entry& entry) const override;
  Bytes Stamp(const Bytes& data, int64_t unix_seconds) const override {
    return apply::Stamped(data, unix_seconds);
  }
  void OnLogDurable(raft::Index index) override { ports_.backend->LogReaches(index.value()); }
  void OnLeadershipLost() override;
  void SendSnapshot(raft::Message message) override;
  void Install(raft::Snapshot snapshot, absl::AnyInvocable<void()> installed) override;
  /// Database::CopyState.
  void Copy(absl::AnyInvocable<void(StateCopy)> done);
  /// DatabaseView::v2_tree as of now. Apply thread only. `done` is not called if the member stops.
  void CopyV2Keys(absl::AnyInvocable<void(Bytes)> done);
  /// Adds the current position to the AppliedTrace. Apply thread only.
  void Trace();

 private:
  using SnapshotPoint = replication::SnapshotPoint;

  /// Applies quick entries on the calling thread if the apply executor is idle. Otherwise returns false.
  bool TryApply(const std::vector<raft::Entry>& entries, absl::AnyInvocable<void()>& applied);

  // On the apply executor.
  void ApplyBatch(const std::vector<raft::Entry>& entries, absl::AnyInvocable<void()>& applied);
  /// Returns false if the member has failed.
  bool ApplyNow(const std::vector<raft::Entry>& entries);
  absl::Status ApplyEntry(const raft::Entry& entry);
  void RecordRevision(const raft::Entry& entry, const apply::EntryApplier::Outcome& outcome);
  void OnFirstOfTerm(raft::Term term);
  void NoteContested(uint64_t index, const apply::EntryApplier::Outcome& outcome);
  /// Makes the response wait for the ClientHold.
  void HoldResponse(PendingRequest& request);
  void Observe(const apply::EntryApplier::Outcome& outcome, apply::RequestId id);
  void DeliverConfChanges();
  void CommitIfDue();
  void CompactLogIfDue(raft::Term term);
  void InstallNext();
  SnapshotPoint AppliedPoint(raft::Term term);
  void Save(SnapshotPoint point);
  void CopyApplied(bool with_v2_keys, absl::AnyInvocable<void(StateCopy)> done);
  /// Adds the current v2 store to `point`. Serializes in the background, because there may be many keys.
  void WithData(SnapshotPoint point, absl::AnyInvocable<void(SnapshotPoint)> done);

  // Constant after Connect.
  const Parts parts_;
  const MemberOptions options_;
  const Ports ports_;
  const uint64_t compact_interval_bytes_;
  replication::RaftLoop* loop_ = nullptr;

  // Owned by the apply executor.
  apply::EntryApplier entries_;
  std::vector<PendingRequests::Answer> answers_;
  std::vector<PendingRequests::Answer> conf_answers_;  // delivered after Raft has applied the changes
  MonotonicTime entry_start_;                          // of the entry being applied
  bool stopped_ = false;
  uint64_t last_snapshot_ = 0;
  uint64_t last_compaction_ = 0;
  uint64_t bytes_since_compaction_ = 0;
  uint64_t bytes_since_snapshot_ = 0;
  uint64_t bytes_since_commit_ = 0;
  bool snapshot_running_ = false;
  bool hides_start_ = false;    // see SnapshotPoint
  bool has_contested_ = false;  // a contested entry has been applied since the start
  struct Installation {
    raft::Snapshot snapshot;
    absl::AnyInvocable<void()> installed;
  };
  std::deque<Installation> installations_;  // the first one is under way
};

}  // namespace kvorum::member
