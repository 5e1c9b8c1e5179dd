#pragma once

#include <string_view>

#include "planted_bugs_on.h"  // made by src/base/CMakeLists.txt: KVORUM_PLANTED_BUGS as 0 or 1

// Bugs that are planted in the code for the simulator to find: who hunts bugs has to show that he finds the
// ones that are there. Each is like one that a real system had. They are compiled in with the CMake option
// KVORUM_PLANTED_BUGS alone, and then one at a time is there; without the option IsPlanted is false when the
// compiler looks at it, and nothing of them is left. tests/planted/hunters.txt names the test that finds
// each.

// X(constant, name, what is wrong)
// clang-format off
#define KVORUM_FOR_EACH_PLANTED_BUG(X)                                                                       \
  X(kVoteBeforeDisk, "vote-before-disk", "a vote is given before it is on the disk")                         \
  X(kAckBeforeDisk, "ack-before-disk", "a follower acknowledges entries before they are on its disk")        \
  X(kLeadBeforeOwnVote, "lead-before-own-vote", "a candidate leads before its own vote is on its disk")      \
  X(kTwoVotes, "two-votes", "a member that knows no leader votes again in the same term")                    \
  X(kVoteForShorterLog, "vote-for-shorter-log", "votes go to candidates whose log lacks entries")            \
  X(kCommitOlderTerm, "commit-older-term", "a leader counts copies of entries of an older term")             \
  X(kCommitBeyondMatch, "commit-beyond-match", "heartbeats tell followers to commit what they may not have") \
  X(kFollowerCommitsAll, "follower-commits-all", "a follower commits all it has, not what the leader has")   \
  X(kConflictKept, "conflict-kept", "a read of the log keeps entries behind one that was replaced")          \
  X(kSnapshotKeepsLog, "snapshot-keeps-log", "a snapshot is taken for known where the log is long enough")   \
  X(kReadUnconfirmed, "read-unconfirmed", "a leader answers reads without asking whether it still leads")    \
  X(kReadBeforeTermCommit, "read-before-term-commit", "a new leader reads before it committed in its term")  \
  X(kWitnessMinority, "witness-minority", "one follower's word confirms a read in a cluster of five")        \
  X(kCrcIgnored, "crc-ignored", "records of the log count whose checksum does not fit")                      \
  X(kSegmentNameNotSynced, "segment-name-not-synced", "the name of a new log segment is not synced")         \
  X(kVoteNotSynced, "vote-not-synced", "a write of the log with a vote but no entry is not synced")          \
  X(kSnapshotNotSynced, "snapshot-not-synced", "a snapshot file gets its name before it is synced")          \
  X(kPositionNotCommitted, "position-not-committed", "data gets to the disk before its place in the log")    \
  X(kDatabaseAheadOfLog, "database-ahead-of-log", "the database keeps entries that the log may lose")        \
  X(kSnapshotKeepsLeases, "snapshot-keeps-leases", "a snapshot brings keys, but not their leases")           \
  X(kRevokeOrder, "revoke-order", "a lease's keys are deleted in an order of each member's own")             \
  X(kTxnHalf, "txn-half", "a transaction is applied in part where no client waits for it")                   \
  X(kDamageIsFalse, "damage-is-false", "a comparison with a damaged record counts as false")                 \
  X(kRenewalUnconfirmed, "renewal-unconfirmed", "a deposed leader renews leases")                            \
  X(kLeaseRevived, "lease-revived", "a lease that was revoked is there again after a restart")               \
  X(kLeaseNotExtended, "lease-not-extended", "a new leader lets leases end as if never renewed")             \
  X(kLeaseWallClock, "lease-wall-clock", "leases end by the wall clock, whatever it is set to")              \
  X(kRenewalNotLogged, "renewal-not-logged", "a renewal is answered while the log counts its lease down")    \
  X(kLeaseListUnconfirmed, "lease-list-unconfirmed", "leases are listed as the member knows them")           \
  X(kCompareUnconfirmed, "compare-unconfirmed", "a transaction of comparisons alone is not confirmed")       \
  X(kAnyRefusalRemoves, "any-refusal-removes", "a member takes each refusal for its own removal")            \
  X(kLeaverTakesKey, "leaver-takes-key", "an abandoned lock call deletes the key that its retry holds")      \
  X(kLeaseKeyKept, "lease-key-kept", "a key stays with its old lease when it is put with another")           \
  X(kCompactionLosesLive, "compaction-loses-live", "a compaction drops what is read at its revision")        \
  X(kCompactedReadServed, "compacted-read-served", "a range at a compacted revision is not refused")         \
  X(kCompactionForgotten, "compaction-forgotten", "a compaction under way is forgotten by a restart")        \
  X(kTombstoneLost, "tombstone-lost", "a deletion that begins a batch is lost by a restart")                 \
  X(kWatchSkipsNext, "watch-skips-next", "a watcher that has caught up misses the next event")               \
  X(kWatchSplitsRevision, "watch-splits-revision", "events of one revision are told apart")                  \
  X(kWatchLostInReload, "watch-lost-in-reload", "watchers are not told what a snapshot brought")             \
  X(kPrevKvOfNow, "prev-kv-of-now", "events carry the new pair as the previous one")                         \
  X(kV2CasAnyIndex, "v2-cas-any-index", "a compare-and-swap of the v2 API ignores prevIndex")                \
  X(kV2OwnClock, "v2-own-clock", "keys of the v2 API expire by each member's own clock")                     \
  X(kConfChangeForgotten, "conf-change-forgotten", "a restart forgets changes of members since a snapshot")  \
  X(kLearnerCounted, "learner-counted", "a learner's copy of an entry counts for its commit")                \
  X(kOddEntryStops, "odd-entry-stops", "an entry that holds no request ends the members that apply it")      \
  X(kUsersUnsaved, "users-unsaved", "changes of users are forgotten by a restart")                           \
  X(kRightsKept, "rights-kept", "what a user may do is looked up once, and holds whatever changes")          \
  X(kPreviousUnjudged, "previous-unjudged", "who may write a key gets its old value without a right to it")  \
  X(kWatchKeepsRight, "watch-keeps-right", "a watch goes on when its client may not read the keys any more") \
  X(kLockTakenInTurn, "lock-taken-in-turn", "who waits holds a lock as soon as the one before him is gone")   \
  X(kProposesTwice, "proposes-twice", "what a new leader was given is given to it again")                    \
  X(kProposesInstalled, "proposes-installed", "what a snapshot may have brought is proposed again")          \
  X(kProposesLate, "proposes-late", "a leader takes proposals that were meant for the one before it")        \
  X(kArchiveSkips, "archive-skips", "the archive goes on behind entries that could not be written")          \
  X(kArchivePurgesLog, "archive-purges-log", "the log is removed before the archive has it")                 \
  X(kStopLeavesArchive, "stop-leaves-archive", "a member that stops leaves the archive to the leader") \
  X(kForkUnseen, "fork-unseen", "a log that reaches the archive's end is taken for its continuation")        \
  X(kWitnessUnheard, "witness-unheard", "a member goes on alone although its archive has later writes") \
  X(kRaiseRepeats, "raise-repeats", "each recovery adds the same amount to the revision") \
  X(kDamageUnmended, "damage-unmended", "the archiver does not read what it has written")                    \
  X(kClockTrusted, "clock-trusted", "times from a clock that has jumped are believed")                       \
  X(kRetentionIgnored, "retention-ignored", "automatic compaction keeps no history")                         \
  X(kLostEntriesIgnored, "lost-entries-ignored", "a member that has lost its log votes for any candidate")   \
  X(kMatchKept, "match-kept", "a leader goes on believing in the log that a follower has lost")              \
  X(kOldCopyTrusted, "old-copy-trusted", "a member does not notice that its directory was set back")         \
  X(kCopyVotes, "copy-votes", "a copy of a member with wrong data counts as a second opinion")               \
  X(kClaimIgnored, "claim-ignored", "two members stop for their repairs at the same time")                   \
  X(kRecoveryFromOne, "recovery-from-one", "a member that has forgotten takes the word of any one other")    \
  X(kStalledLeaderStays, "stalled-leader-stays", "a leader whose disk hangs goes on leading")                \
  X(kDamageUnreported, "damage-unreported", "a member that has read a damaged record goes on with it")       \
  X(kLeavesAtStop, "leaves-at-stop", "a member leaves the cluster at SIGTERM")                               \
  X(kHastyCleanup, "hasty-cleanup", "a voter that reboots is taken out, with no standby")                    \
  X(kLoaderIsDead, "loader-is-dead", "a learner that loads its data is taken for dead")                      \
  X(kRemovedReturns, "removed-returns", "a member that the operator has removed joins again")                \
  X(kFirstFoundsAgain, "first-founds-again", "the first machine of the list founds when it is empty")        \
  X(kCallIgnored, "call-ignored", "a machine founds a cluster although a member of another has called")      \
  X(kSharedNameFounds, "shared-name-founds", "a name that gives several machines counts as a fixed list")    \
  X(kCommitUnheard, "commit-unheard", "an old image leads although it was told of newer entries")            \
  X(kHistoryIgnored, "history-ignored", "members of different histories talk to each other")                 \
  X(kClaimOutranksQuorum, "claim-outranks-quorum", "one machine's claim stops a member of a working quorum") \
  X(kDifferenceOverlooked, "difference-overlooked", "a member follows a leader that lacks its entries")      \
  X(kApartIgnored, "apart-ignored", "followers that cannot reach each other count as a majority") \
  X(kRemovalUnasked, "removal-unasked", "a voter is removed without asking whether the others still run") \
  X(kHistoryKept, "history-kept", "history is kept although it fills the quota")                             \
  X(kCloneTrusted, "clone-trusted", "a copy of a data directory runs beside its original")                   \
  X(kReplicaWitnesses, "replica-witnesses", "a replica's word confirms a read")                              \
  X(kShadowProposes, "shadow-proposes", "a shadow proposes the entries that other members propose")          \
  X(kScannedValueBorrowed, "scanned-value-borrowed", "old events point into a buffer that is used again")    \
  X(kLengthTrusted, "length-trusted", "a parser reads beyond the end of a message that is cut short")        \
  X(kAppliesOutOfTurn, "applies-out-of-turn", "an entry that is quick to apply overtakes those before it")
// clang-format on

namespace kvorum {

enum class PlantedBug : unsigned char {
  kNone,
#define KVORUM_PLANTED_BUG_CONSTANT(constant, name, what) constant,
  KVORUM_FOR_EACH_PLANTED_BUG(KVORUM_PLANTED_BUG_CONSTANT)
#undef KVORUM_PLANTED_BUG_CONSTANT
};

#if KVORUM_PLANTED_BUGS
/// The one that is there: in any program, the one that the environment variable KVORUM_PLANTED_BUG names.
extern PlantedBug planted_bug;
/// kNone where no bug has that name.
PlantedBug PlantedBugNamed(std::string_view name);
inline bool IsPlanted(PlantedBug bug) { return planted_bug == bug; }
#else
constexpr bool IsPlanted(PlantedBug) { return false; }
#endif

}  // namespace kvorum
