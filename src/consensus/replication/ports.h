#pragma once

#include <optional>
#include <vector>

#include <functional>
#include <string>
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "base/env.h"
#include "base/executor.h"
#include "base/strong_int.h"
#include "consensus/raft/types.h"

namespace kvorum::replication {

/// Where committed entries and snapshots go. Called on the Raft thread unless noted; must not block.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  /// Returns an error if members could not apply `entry`, which another member proposed. Thread-safe.
  virtual absl::Status Validate(const raft::Entry& entry) const = 0;
  /// Returns the data of a proposal with the leader's timestamp added.
  virtual Bytes Stamp(const Bytes& data, int64_t unix_seconds) const = 0;
  /// Takes committed entries in order, and calls `applied`, on any thread, when their effects are visible.
  /// `idle` says that the Raft thread has nothing else to do, so quick entries may be applied inside the
  /// call.
  virtual void Apply(std::vector<raft::Entry> entries, bool idle, absl::AnyInvocable<void()> applied) = 0;
  /// The log is durable up to `index`. Entries can be applied earlier, but their effects must not reach the
  /// disk before they do.
  virtual void OnLogDurable(raft::Index index) = 0;
  virtual void OnLeadershipLost() = 0;
  /// Sends `message` to a follower, with a snapshot of the applied state.
  virtual void SendSnapshot(raft::Message message) = 0;
  /// Replaces the state with `snapshot`, after the entries given to Apply. Calls `installed` when reads see
  /// the new state. The snapshot file and the WAL record are already durable.
  virtual void Install(raft::Snapshot snapshot, absl::AnyInvocable<void()> installed) = 0;
};

/// Carries Raft messages to other members. Thread-safe; never blocks.
class Transport {
 public:
  virtual ~Transport() = default;

  /// Keeps the order per receiver if the connection does. Messages may be lost. REQUIRES: none is a kSnap
  virtual void Send(std::vector<raft::Message> messages) = 0;
  /// The start of the current connection to the member. Null if disconnected.
  virtual std::optional<MonotonicTime> ActiveSince(raft::NodeId id) const = 0;
  /// Whether the member checks the term of forwarded proposals (LostProposals::Fence).
  virtual bool LooksAtTerms(raft::NodeId id) const = 0;
};

/// How a leader reads its own WAL. All borrowed.
struct WalFiles {
  Env* env = nullptr;  ///< null: a follower that needs entries which are not in memory gets a snapshot
  std::string directory{};
  Executor* executor = nullptr;                    ///< may wait for the disk
  std::function<uint64_t()> free_bytes = nullptr;  ///< that the WAL may grow into; on `executor`
};

/// Writes snapshot files.
class SnapshotWriter {
 public:
  virtual ~SnapshotWriter() = default;
  /// `done` runs on the writer's thread when the file is durable. Thread-safe.
  virtual void Save(raft::Snapshot snapshot, absl::AnyInvocable<void(absl::Status)> done) = 0;
};

using ProposalId = StrongInt<struct ProposalIdTag, uint64_t>;

/// The requests that wait for the results of this member's proposals. Thread-safe.
class Waiters {
 public:
  struct Waiting {
    ProposalId id;
    MonotonicTime start;
    MonotonicTime deadline;
    Bytes entry;
  };

  virtual ~Waiters() = default;
  /// The pending proposals that may be retried, sorted by ID.
  virtual std::vector<Waiting> All() = 0;
  /// Fails a dropped proposal without waiting for the deadline.
  virtual void Expire(ProposalId id) = 0;
};

}  // namespace kvorum::replication
