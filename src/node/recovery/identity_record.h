#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "consensus/raft/types.h"
#include "node/health/cluster_health.h"
#include "store/cluster/cluster.h"
#include "store/identity/history_id.h"

namespace kvorum::recovery {

/// What a member that has served remembers about its cluster.
struct Peers {
  struct Peer {
    std::vector<std::string> urls;
    bool votes = false;
    uint64_t acked_index = 0;     ///< see replication::AckedIndexes
    uint64_t repairs = 0;         ///< the peer's repair count; an increase resets `acked_index`
    bool has_force_flag = false;  ///< in the peer's last report
    bool operator==(const Peer&) const = default;
  };
  std::map<MemberId, Peer> others{};
  std::vector<std::string> own_urls{};  ///< as the membership has them
  bool compresses = false;              ///< the database is compressed, and must still be after a repair
  bool has_v2_keys = false;       ///< now or earlier: entries after a snapshot may depend on deleted keys
  uint64_t only_voter_since = 0;  ///< see replication/only_voter.h; 0 while there is another voter
  /// The number of removed members at `only_voter_since`. A change invalidates that index, because there may
  /// have been other voters in between.
  uint64_t removed_members = 0;
  uint64_t applied_index = 0;  ///< when `others` was current; 0 if unknown

  bool has_voter() const;
  bool operator==(const Peers&) const = default;
};

/// The state of the latest repair.
struct Repair {
  enum class Stage : uint8_t {
    kNone,
    kDetected,   ///< no file has been changed yet
    kDecided,    ///< a resync is safe, and the bounds are known; the files are being set aside
    kResyncing,  ///< the member runs, and gets its data from the leader
    kDone,
  };
  enum class Cause : uint8_t {
    kDatabase,  ///< the WAL still shows the member's vote and acknowledged entries
    kLog,       ///< the WAL is corrupt, stale or missing
  };
  enum class Evidence : uint8_t {
    kReported,    ///< by the running member, which may have known more than the files show
    kInFiles,     ///< withdrawn if the files are intact when they are read again
    kUnreadable,  ///< like kInFiles, and counts only if the read error persists
    kStale,       ///< other members have seen a longer Raft log on this member
  };
  Stage stage = Stage::kNone;
  Cause cause = Cause::kLog;
  Evidence evidence = Evidence::kReported;
  health::Repair last{};
  /// The finding interrupted an earlier repair, so the files that were set aside then are the better copy.
  bool interrupts = false;
  bool is_guess = false;  ///< the identity file was corrupt, so a repair may have been under way
  /// The files pass their own checks, and have only lost a hash comparison.
  bool is_mismatch = false;

  // From kDecided on: see bounds.h.
  raft::Term term{};
  raft::EntryId min_log_end{};
  bool erases = false;  ///< the old files are deleted for lack of space: see JudgeErasure

  /// If true, the WAL may lack votes and entries that the member has acknowledged.
  bool is_under_way() const { return stage == Stage::kDecided || stage == Stage::kResyncing; }
  bool is_pending() const { return stage == Stage::kDetected || is_under_way(); }
  bool operator==(const Repair&) const = default;
};

/// The contents of the identity file: all that a machine remembers outside the WAL and the database.
/// CheckStep limits the changes.
struct IdentityRecord {
  enum class Stage : uint8_t {
    kEmpty,
    kAdmitted,  ///< belongs to a cluster, but has not run
    kMember,    ///< has a WAL
    kRemoved,
    kLeaving,  ///< the files are being set aside, so that the machine can join as a new member
  };
  Stage stage = Stage::kEmpty;
  MemberId id{};
  ClusterId cluster{};  ///< in kEmpty: a cluster that the machine has been in contact with
  identity::HistoryId history{};
  /// The latest histories before the parent of `history`. Only a machine that was forced knows any.
  std::vector<uint64_t> ancestors{};
  bool is_forcing = false;  ///< the WAL may already belong to the next history
  /// False if release 1.1.0 or an earlier one has started the member last. Those releases do not record that
  /// a start had --force-new-cluster.
  bool spends_force_flag = false;
  std::string token{};        ///< see member::Terms
  bool requires_tls = false;  ///< settings::kPeerEncryption, for the time before the database is open

  std::vector<std::string> peer_urls{};  ///< at the last start with --join

  ClusterId proposal{};                            ///< the cluster that the machine has agreed to bootstrap
  std::vector<cluster::Member> initial_members{};  ///< of the cluster that is bootstrapped, joined or awaited
  bool is_restore_pending = false;  ///< that cluster begins with a backup, which is not restored yet

  std::optional<Peers> peers{};
  Repair repair{};
  /// The index of the last database that came from another member; 0 once a hash comparison has confirmed
  /// that copy (hashes.h).
  uint64_t copied_at = 0;
  /// The member that this member has yielded to (YieldsTo, IsForcedFrom); 0 if there is none.
  MemberId yielded_to{};
  std::string yielded_to_url{};  ///< empty if unknown
  bool is_forced_out = false;    ///< `yielded_to` was forced from this member's history
  /// The values of the forced histories beside which this member's quorum has worked. The member never yields
  /// to those, because both sides have writes.
  std::vector<uint64_t> served_beside{};
  health::RevisionAges revision_ages{};

  /// Whether the machine is empty, and has seen a cluster at an address of --join or has left one. Such a
  /// machine joins no other cluster.
  bool waits_for_cluster() const {
    return stage == Stage::kEmpty && proposal == ClusterId(0) && !initial_members.empty();
  }
  void CompleteForcedStart(const identity::HistoryId& forced);
  void YieldToForced(MemberId member, const std::string& url) {
    yielded_to = member;
    yielded_to_url = url;
    is_forced_out = true;
  }
  bool HasServedBeside(uint64_t forced_history) const;
  /// Keeps only the latest few.
  void ServeBeside(uint64_t forced_history);
  void StopYielding() {
    yielded_to = {};
    yielded_to_url.clear();
    is_forced_out = false;
  }
  bool operator==(const IdentityRecord&) const = default;
};

/// Ends the process unless `after` may follow `before`. A new member ID inherits no peers and no repair.
/// Under the same ID, the cluster stays, the history changes only by a forced start, the stages keep their
/// order, the term never falls, and `min_log_end` falls only with a new repair.
void CheckStep(const IdentityRecord& before, const IdentityRecord& after);

}  // namespace kvorum::recovery
