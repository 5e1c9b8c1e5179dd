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
#include "raft/types.h"

namespace kvorum::replication {

/// Where committed entries and snapshots go. Called on the Raft thread unless noted; must not block.
class StateMachine {
 public:
  virtual ~StateMachine() = default;

  /// Returns an error if members could not apply `entry`, which another member proposed. Thread-safe.
  virtual absl::Status Validate(const raft::Entry& entry) const = 0;
  /// The data of a proposal, with the time at which this leader orders it.
  virtual Bytes Stamp(const Bytes& data, int64_t unix_seconds) const = 0;
  /// Takes committed entries in order, and calls `applied`, on any thread, when their effects are visible.
  /// `idle` says that the Raft thread has nothing else to do, so quick entries may be applied inside the
  /// call.
  virtual void Apply(std::vector<raft::Entry> entries, bool idle, absl::AnyInvocable<void()> applied) = 0;
  /// The log is durable up to `index`. Entries can be applied earlier, but their effects must not reach the
  /// disk before they do.
  virtual void OnLogDurable(raft::Index index) = 0;
  virtual void OnLeadershipLost() = 0;
  /// Sends `message` to a follower, with the state as it is applied by then.
  virtual void SendSnapshot(raft::Message message) = 0;
  /// Replaces the state with that of `snapshot`, after the entries given to Apply. Calls `installed` when
  /// reads see it. The snapshot's file and its record in the log are durable already.
  virtual void Install(raft::Snapshot snapshot, absl::AnyInvocable<void()> installed) = 0;
};

/// Carries Raft messages to other members. Thread-safe; never blocks.
class Transport {
 public:
  virtual ~Transport() = default;

  /// Keeps the order for each receiver, as far as the wire allows. Messages may be lost. REQUIRES: none is a
  /// kSnap
  virtual void Send(std::vector<raft::Message> messages) = 0;
  /// Since when the member has been connected without a break, if it is.
  virtual std::optional<MonotonicTime> ActiveSince(raft::NodeId id) const = 0;
  /// Whether the member takes a proposal only in the term that it is meant for (LostProposals).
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

/// Those who wait for the results of this member's proposals. Thread-safe.
class Waiters {
 public:
  struct Waiting {
    ProposalId id;
    MonotonicTime start;
    MonotonicTime deadline;
    Bytes entry;
  };

  virtual ~Waiters() = default;
  /// The proposals that somebody still waits for and that may be proposed again, ordered by id.
  virtual std::vector<Waiting> All() = 0;
  /// The proposal was dropped, so there is no need to wait for its deadline.
  virtual void Expire(ProposalId id) = 0;
};

}  // namespace kvorum::replication
