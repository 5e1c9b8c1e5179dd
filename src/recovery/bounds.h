#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "health/cluster_health.h"
#include "raft/types.h"

namespace kvorum::recovery {

// When a member may give up its log, and what it must remember instead.
//
// A Raft member keeps three rules: it follows no leader of an earlier term than its own, it votes once in
// a term, and it votes for no candidate that lacks an entry which it has acknowledged. None of them needs the
// entries themselves. So a member without its log keeps them all if it knows two upper bounds:
//
//   term         It is in this term, and takes itself as having voted in it.
//   min_log_end  It votes as if its log ended here, and does not campaign until it does.
//
// From then on it may acknowledge entries like any follower, because it has them on its disk.
//
// If only its database is damaged, its log tells both bounds. Otherwise it asks the others, after it has lost
// its memory, and takes the highest term and the furthest log of the answers:
//
// - If all voters answer, these include whoever it has voted for, and whoever gave it an entry.
// - If so many answer that they share a member with each majority that it was in, they know of every election
//   that was won and every entry that was committed. What remains is a candidate or a leader that does not
//   answer, and is still counting on an old vote. So every leader that an answer names must have
//   answered, and the member waits two election timeouts, after which a candidacy has ended.
//
// A member that waits for its own repair does not count among them. But if all voters answer, and those that
// wait can still read their logs, nothing that exists is unknown. That brings a cluster back whose members
// were all set back, to different times: the furthest keeps its files, and the others are filled from it.
//
// Not covered: a candidate or leader in a cluster of more than three that stands still for all that time,
// with such a vote, and goes on before it has heard from anybody; what only a majority had that forgot it;
// and a directory that was set back so little that nobody has seen it further (replication::AckedIndexes).
//
// References: Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018; Michael et
// al., "Recovering Shared Objects Without Stable Storage", DISC 2017.

struct Bounds {
  raft::Term term;
  raft::EntryId min_log_end;
  bool operator==(const Bounds&) const = default;
};

/// The log of the member that is to be repaired, if it can be read.
struct OwnLog {
  enum class State : uint8_t {
    kCurrent,  ///< only the database is damaged
    kOld,      ///< all files are sound, but of an earlier time
    kDoubtful,
  };
  State state = State::kDoubtful;
  Bounds bounds;
};

struct Verdict {
  Bounds bounds;
  bool keeps_files = false;  ///< no other member has more
};

/// `health` has the members and their reports; `health.local.id` is the member to be repaired. `has_waited`
/// says that it has been down for two election timeouts.
///
/// Errors: Unavailable if it has to wait, and FailedPrecondition if that would not help; both say why.
absl::StatusOr<Verdict> JudgeRecovery(const health::ClusterHealth& health, std::optional<OwnLog> own,
                                      bool has_waited);

/// JudgeRecovery's error for a member without another voter.
inline absl::Status AloneError() { return absl::FailedPreconditionError("there is no other voter"); }

}  // namespace kvorum::recovery
