#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/clock.h"
#include "base/ids.h"
#include "cluster/cluster.h"

namespace kvorum::health {

/// What a member says about its release. Members of etcd answer this, too.
struct Versions {
  std::string server;   ///< "3.7.1"
  std::string cluster;  ///< "3.7.0", or "not_decided"
  std::string kvorum;   ///< Kvorum's own version; empty for a member of etcd
  MemberId member;      ///< who answered; 0 if it did not say
  cluster::Abilities abilities;
};

/// How long a member has been waiting for the slowest of its parts.
struct Stall {
  enum class Part : uint8_t { kNone, kLog, kDatabase, kApply, kRaft };
  enum class Degree : uint8_t {
    kSlow,     ///< at most; it serves
    kStalled,  ///< clients should go elsewhere
    kHung,     ///< for longer than any request waits
  };
  Part part = Part::kNone;
  Degree degree = Degree::kSlow;
  std::chrono::nanoseconds time{0};
  std::chrono::nanoseconds longest_of_late{0};  ///< this one included

  /// For the operator; empty below kStalled.
  std::string_view Why() const { return degree == Degree::kSlow ? "" : Describe(part); }
  static std::string_view Describe(Part part);
};

/// The last time that a member replaced its data with that of the others.
struct Repair {
  uint64_t count = 0;  ///< 0: never
  WallTime time{};
  std::string reason{};
  bool operator==(const Repair&) const = default;
};

/// A hash of all replicated state after one log entry.
struct Digest {
  uint64_t index = 0;
  uint32_t hash = 0;
};

/// How far a member's data can be trusted.
struct alignas(4) Integrity {
  bool is_copy = false;        ///< it has come from one other member, and the rest have not confirmed it
  bool is_disputed = false;    ///< a voter has other data, and no majority says whose is right
  bool claims_repair = false;  ///< the member is about to stop for a repair
  bool is_doomed = false;      ///< the member could not start again, and nobody could repair it
};

inline constexpr std::string_view kDoomed =
    "files are corrupt or missing: do not stop this member; save a snapshot now and restore from that "
    "snapshot";

/// How far a member's log reaches.
struct LogReach {
  // Its end, or that of the log that it has lost.
  uint64_t last_term = 0;
  uint64_t last_index = 0;
  uint64_t acked_index = 0;  ///< see replication::AckedIndexes
  /// It does not run, but waits for its repair. Its end is that of its old log; 0 if that cannot be read.
  bool is_waiting = false;
  bool is_refilling = false;  ///< it has lost its log, and does not have as much again yet
};

/// Where a member runs, and what it is for: its flags.
struct Profile {
  std::vector<std::string> peer_urls;  ///< sorted; where it is now, whatever the membership says
  std::string zone;
  uint32_t leader_priority = 1;  ///< 0: an arbiter
  bool is_replica = false;
  uint32_t voters = 0;  ///< how many it wants; 0 without --join
  static constexpr uint32_t kAsManyAsFit = UINT32_MAX;
  static constexpr uint32_t kDefaultVoters = 3;
  bool maintains_space = false;
  bool are_voters_given = false;
  bool has_retention = false;  ///< it compacts by age or number
  /// Earlier releases tell neither `has_retention` nor Report::unreached, and spare no history that is held.
  bool is_after_0_2 = false;

  /// Release 0.2 does not tell whether the flag was given.
  bool insists_on_voters() const { return are_voters_given || voters != kDefaultVoters; }
};

/// What the leader's Raft knows of a member.
struct Progress {
  std::chrono::nanoseconds silent_for{0};
  std::chrono::nanoseconds behind_for{0};  ///< since it last had the whole log
  // Whether these are short.
  bool is_heard = false;
  bool confirms = false;
};

/// What a member says about its state.
struct Report {
  MemberId leader;  ///< 0 if it knows none
  uint64_t term = 0;
  uint64_t committed_index = 0;
  uint64_t applied_index = 0;
  int64_t database_bytes = 0;
  int64_t database_bytes_in_use = 0;
  int64_t quota_bytes = 0;
  WallTime started{};
  /// Earlier releases tell neither this nor what follows.
  std::optional<LogReach> log;
  Stall stall;
  Repair repair;
  ClusterId cluster;
  MemberId id;
  Profile profile{};
  bool is_starting = false;  ///< it has not caught up since its start
  bool is_defragmenting = false;
  /// Of the leader: what it does for the cluster or waits for, and why.
  std::vector<std::string> activities{};
  /// Of the leader, itself included. A member is missing while it is too early to tell.
  std::map<MemberId, Progress> followers{};
  std::optional<int64_t> free_disk_bytes{};
  int64_t compact_revision = 0;
  std::optional<WallTime> history_from{};
  bool awaits_vote = false;  ///< it is to become a voter, and not ready before
  /// Members that do not answer it, and to which it has no connection.
  std::vector<MemberId> unreached{};
  std::vector<Digest> digests{};  ///< the last few, oldest first
  bool is_hashing = false;
  Integrity integrity{};

  static constexpr int64_t kNeededLogBytes = int64_t{128} << 20;  ///< two segments
  /// That, and a second database, whose file can be twice as long as what is counted.
  int64_t needed_disk_bytes() const { return 2 * database_bytes_in_use + kNeededLogBytes; }
  bool is_sick() const { return !stall.Why().empty() || (log && log->is_refilling); }
};

/// One member: its entry in the membership, and what the observer knows about it.
struct MemberHealth : cluster::Member {
  /// How long the observer has been connected to it without a break, if it is. For the observer itself, for
  /// ever.
  std::optional<std::chrono::nanoseconds> connected_for;
  /// Whether it answered the last time it was asked.
  bool answers = false;
  /// Its last answer, however old, unless the log says that it has changed between etcd and Kvorum since.
  std::optional<Versions> versions;
  /// The observer had applied the log up to here when it last asked.
  uint64_t asked_at_index = 0;
  MonotonicTime asked_at{};
  /// It was last asked before the cluster changed, and may be another release or elsewhere by now.
  bool is_outdated = false;
  std::optional<Report> report;
  std::string error;        ///< why there is no report
  bool is_waiting = false;  ///< what answers at its address does not serve yet
  std::optional<Profile> last_profile;
  /// The leader's word. Leaders of etcd and of earlier releases give none.
  std::optional<Progress> progress;

  /// It confirms entries, or else answers, and has not said that it is stalled or being repaired.
  bool is_well() const { return (progress ? progress->confirms : answers) && !(report && report->is_sick()); }
  /// The default one if it has never told.
  const Profile& profile() const;
  /// Each of the two says that it cannot reach the other.
  bool IsApartFrom(const MemberHealth& other) const;
  /// For people: its name, or else its ID.
  std::string label() const;
  /// It has published itself at least once.
  bool has_started() const { return !name.empty(); }
};

struct Alarm {
  MemberId member;
  std::string name;  ///< "NOSPACE", "CORRUPT" or "UNKNOWN"
  int32_t type = 0;  ///< its number in etcd's protocol
  bool is_of_removed = false;
};

/// How a cluster is, as one observer sees it at one moment. The observer is a member, or `kvorumctl`.
/// All arithmetic on quorums outside of raft/ is here.
struct ClusterHealth {
  using Predicate = absl::FunctionRef<bool(const MemberHealth&)>;

  std::vector<MemberHealth> members;
  std::vector<Alarm> alarms;
  std::string version;  ///< empty until it is decided
  cluster::Downgrade downgrade;
  cluster::Abilities abilities_in_use;
  bool is_paused = false;
  uint32_t wanted_voters = 0;  ///< as the log has it; 0: not yet

  /// The observer, if it is a member. One that has just joined is not among `members` yet.
  struct Local {
    MemberId id;
    bool serves = true;  ///< it is no mere learner
    /// Its applied index was read before everything else here.
    Report report;
    /// It knows no leader, but did an election timeout ago.
    bool is_electing = false;
    std::optional<std::chrono::nanoseconds> leading_for;
  };
  Local local;

  const MemberHealth* Find(MemberId id) const;

  /// The fewest of `count` that are more than half.
  static constexpr size_t Majority(size_t count) { return count / 2 + 1; }
  size_t CountVoters(Predicate which) const;
  size_t voters() const;
  size_t quorum() const { return Majority(voters()); }
  bool IsQuorum(Predicate which) const { return CountVoters(which) >= quorum(); }
  bool runs_itself() const { return abilities_in_use.contains(cluster::kAutopilot); }
  /// Whom the newest report names; null if none does.
  const MemberHealth* leader() const;
  /// As MemberHealth::is_well, but without the leader's word it also has to know the leader.
  bool IsWell(const MemberHealth& member) const;

  enum class Service : uint8_t {
    kWorks,
    kNoLeader,  ///< although a majority is there
    kDown,
    kUnknown,  ///< those whom the observer does not reach could be a majority
  };
  Service service() const;
  /// How many more voters may fail before writes fail. Negative if too few are well.
  int FailureTolerance() const;
  /// Whether the cluster would go on without this member.
  bool MayStop(const MemberHealth& member) const {
    return !member.votes() || CouldElectWithout(member, quorum());
  }
  /// The same for its removal, after which the quorum may be smaller.
  bool MayRemove(const MemberHealth& member) const {
    return !member.votes() || CouldElectWithout(member, Majority(voters() - 1));
  }
  /// What `wanted` comes to if so many members are there.
  static size_t VotersFor(uint32_t wanted, size_t members);
  /// Whether a standby is promoted to get from the present number of voters to `wanted`. An even number
  /// survives no more failures than one less, and has more that can fail.
  bool MayGrow(size_t wanted, size_t standbys) const {
    return voters() < wanted && (voters() % 2 == 0 || voters() + 1 == wanted || standbys > 1);
  }
  /// Zones without which too few voters would be well. None unless the voters are in several.
  std::vector<std::string> ZonesAtRisk() const;
  /// Whether one voter less would survive as many failures.
  bool HasUselessVoter() const { return voters() > 0 && voters() % 2 == 0; }

  /// The entries that some member knows to be committed, and that this one has not applied. REQUIRES: a
  /// report
  uint64_t EntriesBehind(const MemberHealth& member) const;
  /// Whether one of the other voters serves, and reaches so many that do, itself included.
  bool CouldElectWithout(const MemberHealth& member, size_t votes) const;
};

}  // namespace kvorum::health
