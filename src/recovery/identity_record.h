#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/cluster.h"
#include "health/cluster_health.h"
#include "identity/history_id.h"
#include "raft/types.h"

namespace kvorum::recovery {

/// What a member knows of the others, once it has served.
struct Peers {
  struct Peer {
    std::vector<std::string> urls;
    bool votes = false;
    uint64_t acked_index = 0;  ///< see replication::AckedIndexes
    uint64_t repairs = 0;      ///< when that was taken; a later repair voids it
    bool operator==(const Peer&) const = default;
  };
  std::map<MemberId, Peer> others{};
  std::vector<std::string> own_urls{};  ///< as the membership has them
  bool compresses = false;   ///< its database does, and so must the one that a repair puts in its place
  bool has_v2_keys = false;  ///< or has had: the log after a snapshot may depend on keys that are gone now
  uint64_t only_voter_since = 0;  ///< see replication/only_voter.h; 0 while another one votes
  /// How many members had been removed then. A change voids that index: there may have been other voters
  /// meanwhile.
  uint64_t removed_members = 0;

  bool has_voter() const;
  bool operator==(const Peers&) const = default;
};

/// How far the last repair has come.
struct Repair {
  enum class Stage : uint8_t {
    kNone,
    kFound,      ///< nothing was touched yet
    kDecided,    ///< the others have enough, and the bounds are known; the files are being set aside
    kRefilling,  ///< the member runs, and gets its data from the leader
    kDone,
  };
  enum class Cause : uint8_t {
    kDatabase,  ///< the log still tells what the member has voted for and acknowledged
    kLog,       ///< it is damaged, or older than it should be, or gone
  };
  enum class Evidence : uint8_t {
    kReported,    ///< by the running member, which may have known more than the files show
    kInFiles,     ///< so it is void if they are sound when they are read again
    kUnreadable,  ///< likewise, and it counts only if it lasts
    kForgotten,   ///< the others have seen more of the log
  };
  Stage stage = Stage::kNone;
  Cause cause = Cause::kLog;
  Evidence evidence = Evidence::kReported;
  health::Repair last{};
  /// It was found before the last repair was done, so the files that were set aside then are the better ones.
  bool interrupts = false;
  bool is_guess = false;  ///< the record was damaged, so nobody knows whether a repair was under way
  /// The files pass their own checks, and have only lost a hash comparison.
  bool is_mismatch = false;

  // From kDecided on: see recovery.h.
  raft::Term term{};
  raft::EntryId min_log_end{};
  bool erases = false;  ///< there is no room for the old files, and another member has proved a sound copy

  /// The log cannot be taken at its word.
  bool is_under_way() const { return stage == Stage::kDecided || stage == Stage::kRefilling; }
  bool operator==(const Repair&) const = default;
};

/// All that a machine remembers outside of its log and its database. It only moves forward: see CheckStep.
struct IdentityRecord {
  enum class Stage : uint8_t {
    kEmpty,
    kAdmitted,  ///< it belongs to a cluster, but has not run
    kMember,    ///< it has a log
    kRemoved,
    kLeaving,  ///< its files are being set aside, so that it can join as a new member
  };
  Stage stage = Stage::kEmpty;
  MemberId id{};
  ClusterId cluster{};  ///< while it is empty: one that it has met
  identity::HistoryId history{};
  bool is_forcing = false;    ///< the log may be that of the next history already
  std::string token{};        ///< see member::Terms
  bool requires_tls = false;  ///< settings::kPeerEncryption, for the time before the database is open

  std::vector<std::string> peer_urls{};  ///< at its last start with --join

  ClusterId proposal{};                          ///< the cluster that it has agreed to found, or has founded
  std::vector<cluster::Member> first_members{};  ///< the founders, or those that it has joined or waits for
  bool owes_restore = false;  ///< that cluster begins with a backup, which is not in place yet

  std::optional<Peers> peers{};
  Repair repair{};
  /// The index of the last database that came from another member, until the rest have confirmed it
  /// (recovery/hashes.h).
  uint64_t copied_at = 0;
  /// The leader that this member has yielded to (recovery::YieldsTo); 0 if there is none.
  MemberId yielded_to{};
  std::string yielded_to_url{};  ///< empty if unknown
  health::RevisionAges revision_ages{};

  /// It is empty, and has met a cluster at an address of --join or was its member. It joins no other cluster.
  bool waits_for_cluster() const {
    return stage == Stage::kEmpty && proposal == ClusterId(0) && !first_members.empty();
  }
  bool operator==(const IdentityRecord&) const = default;
};

/// Ends the process unless `after` may follow `before`. Under another ID, nothing of the old member is left.
/// Under the same one, the cluster stays, the history stays unless it was forced, only the listed changes of
/// stage happen, and no bound falls unless a repair has heard of all that exists.
void CheckStep(const IdentityRecord& before, const IdentityRecord& after);

}  // namespace kvorum::recovery
