#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "consensus/raft/types.h"
#include "node/health/cluster_health.h"
#include "node/recovery/voter_lists.h"

namespace kvorum::recovery {

// When a member may discard its WAL, and which bounds stand in for that WAL.
//
// A Raft member keeps three rules: follow no leader of an earlier term, vote once per term, and vote for no
// candidate that lacks an acknowledged entry. No rule needs the entries themselves, so two upper bounds are
// enough:
//
//   term         The member is in this term, and behaves as if it had already voted.
//   min_log_end  The member votes as if its log ended here, and does not campaign with a shorter log.
//
// From then on, the member may acknowledge entries like any follower, because those entries are on disk.
//
// If only the database is corrupt, both bounds come from the WAL. Otherwise the member queries the other
// voters after the loss, and takes the highest term and the most advanced log of the responses:
//
// - If all voters respond, they include every candidate and leader that the member has supported.
// - If the responders are a quorum, they know of every election that was won and every entry that was
//   committed. Half of the voters are enough only with the leader, because the previous voters may have
//   committed entries that follow a membership change. An unreachable candidate or leader may still count on
//   an old vote. So every leader that a response names must have responded, and the member waits two election
//   timeouts, after which any candidacy has ended.
//
// Both arguments require that the responders have not missed a change of the voters (voter_lists.h).
//
// A voter that is itself waiting for a repair does not count as a responder. But if all voters respond, and
// the waiting ones can still read their WALs, every existing entry is known. This recovers a cluster in which
// all data directories are stale: the most advanced member keeps its files, and the others resync.
//
// Not covered:
// - with more than three voters, a candidate or deposed leader that is paused for the whole wait, and
//   resumes before receiving any message;
// - entries that every member of their majority has lost, not counting members that no longer vote. One loss
//   is enough just after a change to two voters, if the previous voters have committed further entries.
//   Waiting would not help: see "Lost and stale data" in docs/internals/architecture.md;
// - a stale data directory that has every index that the peers remember (replication::AckedIndexes).
//
// References: Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018; Michael et
// al., "Recovering Shared Objects Without Stable Storage", DISC 2017.

struct Bounds {
  raft::Term term;
  raft::EntryId min_log_end;
  bool operator==(const Bounds&) const = default;
};

/// The readable WAL of the member that needs the repair.
struct OwnLog {
  enum class State : uint8_t {
    kCurrent,  ///< only the database is corrupt
    kStale,    ///< all files are intact, but from an earlier time
    kDoubtful,
  };
  State state = State::kDoubtful;
  Bounds bounds;
};

struct Verdict {
  Bounds bounds;
  bool keeps_files = false;  ///< no other member has newer data
};

/// `health` has the members and their reports; `health.local.id` is the member to be repaired. `has_waited`
/// is true once that member has been down for two election timeouts. Without `lists`, the result is only a
/// forecast for a member that still runs.
///
/// Errors: Unavailable if the member must wait, and FailedPrecondition if waiting would not help.
absl::StatusOr<Verdict> JudgeRecovery(const health::ClusterHealth& health, std::optional<OwnLog> own,
                                      bool has_waited, const VoterLists* lists);

/// JudgeRecovery's error for a member without another voter.
inline absl::Status OnlyVoterError() { return absl::FailedPreconditionError("there is no other voter"); }

}  // namespace kvorum::recovery
