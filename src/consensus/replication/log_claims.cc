#include "consensus/replication/log_claims.h"

#include <algorithm>

#include "base/planted_bug.h"
#include "consensus/raft/raft.h"
#include "consensus/replication/acked_indexes.h"
#include "fmt/format.h"

namespace kvorum::replication {
namespace {

/// Two forks of one history can use the same term, so the contents count too. Members write the first
/// membership changes of a cluster themselves, each in its own encoding.
bool IsSameEntry(const raft::Entry& a, const raft::Entry& b) {
  return a.term == b.term && (a.type != raft::EntryType::kNormal || a.data.view() == b.data.view());
}

/// The first index at which `append` contradicts a committed entry that is still in memory.
std::optional<raft::Index> FindDifference(const raft::RaftLog& log, const raft::Message& append) {
  if (append.index > log.committed() || IsPlanted(PlantedBug::kDifferenceOverlooked)) return std::nullopt;
  if (log.TermAt(append.index).value_or(append.log_term) != append.log_term) return append.index;
  for (const raft::Entry& theirs : append.entries) {
    if (theirs.index > log.committed()) break;
    const absl::StatusOr<std::vector<raft::Entry>> own = log.EntriesFrom(theirs.index, /*max_bytes=*/0);
    if (own.ok() && !own->empty() && !IsSameEntry(own->front(), theirs)) return theirs.index;
  }
  return std::nullopt;
}

/// How far the sender has seen this member's log reach. A leader has every entry that a follower has
/// committed.
raft::Index ReachedAccordingTo(const Core& core, const raft::Message& message) {
  const bool acknowledges = message.type == raft::MessageType::kAppResp && !message.reject;
  return acknowledges && message.term == core.LedTerm() ? message.index : AckedIndexes::Reached(message);
}

std::optional<LogClaim> FindEvidence(const Core& core, const OnlyVoter& only_voter,
                                     const raft::Message& message) {
  using Kind = LogClaim::Kind;
  const raft::Raft& raft = core.node().raft();
  const raft::RaftLog& log = raft.log();
  const bool sender_leads = raft::IsFromLeader(message.type);
  const bool is_current = sender_leads && message.term >= core.node().term();
  // The only voter can raise the term alone, so a higher local term does not disprove another leader.
  const bool is_rival = sender_leads && core.IsOnlyVoter() && !raft.IsRefilling();
  if (only_voter.Contradicts(message))
    return LogClaim{.kind = Kind::kOtherVoters,
                    .evidence = "the other member leads from a copy of the time when it was the only voter"};
  if (const raft::Index had = ReachedAccordingTo(core, message);
      had > log.LastIndex() && !(raft.IsRefilling() && had <= raft.min_log_end().index)) {
    return LogClaim{
        .kind = Kind::kLogWasLonger,
        .is_from_leader = is_current || is_rival,
        .evidence = fmt::format("the Raft log ends at index {}, but member {:x} has seen it reach index {}",
                                log.LastIndex(), message.from, had)};
  }
  // An only voter that merely lags will soon apply the entries that add the other voters.
  if (is_rival)
    return LogClaim{.kind = Kind::kOtherVoters,
                    .evidence = "the other member leads, although this member is the only voter"};
  const std::optional<raft::Index> index =
      is_current && message.type == raft::MessageType::kApp ? FindDifference(log, message) : std::nullopt;
  if (!index) return std::nullopt;
  return LogClaim{.kind = Kind::kEntriesDiffer,
                  .is_from_leader = true,
                  .evidence = fmt::format("the leader, {:x}, does not have this member's committed entry {}",
                                          message.from, *index)};
}

}  // namespace

std::optional<LogClaim> FindClaim(const Core& core, const OnlyVoter& only_voter,
                                  const raft::Message& message) {
  std::optional<LogClaim> claim = FindEvidence(core, only_voter, message);
  if (claim) claim->is_against_only_voter = core.IsOnlyVoter() && !core.node().raft().IsRefilling();
  return claim;
}

raft::Message DenialOf(const raft::Message& acknowledgement) {
  return {.type = raft::MessageType::kApp,
          .to = acknowledgement.from,
          .from = acknowledgement.to,
          .term = acknowledgement.term,
          .index = acknowledgement.index};
}

}  // namespace kvorum::replication
