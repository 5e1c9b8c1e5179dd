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
#include "node/health/revision_ages.h"
#include "node/health/vitals.h"
#include "store/cluster/cluster.h"
#include "store/identity/history_id.h"
#include "store/settings/settings.h"

namespace kvorum::health {

/// The versions that a member reports. etcd members report them too.
struct Versions {
  std::string server;   ///< "3.7.1"
  std::string cluster;  ///< "3.7.0", or "not_decided"
  std::string kvorum;   ///< Kvorum's own version; empty for a member of etcd
  MemberId member;      ///< the member that responded; 0 if the response has no ID
  cluster::Abilities abilities;
};

/// How long a member has been waiting for the slowest of its parts.
struct Stall {
  enum class Part : uint8_t { kNone, kLog, kDatabase, kApply, kRaft };
  enum class Degree : uint8_t {
    kSlow,     ///< slow at worst; the member still serves clients
    kStalled,  ///< clients should use another member
    kHung,     ///< stalled for longer than any request waits
  };
  Part part = Part::kNone;
  Degree degree = Degree::kSlow;
  std::chrono::nanoseconds time{0};
  std::chrono::nanoseconds recent_max{0};  ///< the longest recent stall; capped after a recovery

  /// The reason in words for the operator; empty below kStalled.
  std::string_view Why() const { return degree == Degree::kSlow ? "" : Describe(part); }
  static std::string_view Describe(Part part);
};

/// The last time that a member resynced its data from the other members.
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
  bool is_copy = false;            ///< the data came from one other member; the rest have not confirmed it
  bool has_hash_mismatch = false;  ///< hash mismatch with a voter, and no quorum agrees on one hash
  bool claims_repair = false;      ///< the member is about to stop for a repair
  bool is_doomed = false;          ///< a restart would fail, and no other member could repair this one
};

inline constexpr std::string_view kUnrepairableMessage =
    "files are corrupt or missing: do not stop this member; save a snapshot now and restore from that "
    "snapshot";

/// How far a member's Raft log reaches.
struct LogReach {
  // The last entry of the Raft log, or of the log that the member has lost.
  uint64_t last_term = 0;
  uint64_t last_index = 0;
  uint64_t acked_index = 0;  ///< see replication::AckedIndexes
  /// The member is not running, but waits for its repair. The last entry is then that of the old log, or 0 if
  /// the old log cannot be read.
  bool is_waiting = false;
  bool is_refilling = false;  ///< the member lost its log and has not yet received as much again
  /// No later entry of the log changes the membership. 0 from releases up to 0.4.
  uint64_t membership_index = 0;
};

/// The flags that give a member's location and intended role.
struct Profile {
  std::vector<std::string> peer_urls;  ///< sorted; the current URLs, even if the membership has others
  std::string zone;
  uint32_t leader_priority = 1;  ///< 0: an arbiter
  bool is_replica = false;
  uint32_t voters = 0;  ///< the number of voters that the member asks for; 0 without --join
  static constexpr uint32_t kAsManyAsFit = settings::kAsManyAsFit;
  static constexpr uint32_t kDefaultVoters = 3;
  bool maintains_space = false;
  bool are_voters_given = false;
  int64_t retention = 0;    ///< --auto-compaction-retention, as settings::kRetention
  int64_t quota_bytes = 0;  ///< --quota-backend-bytes; 0 from releases up to 0.3, which ignore the settings
  /// Releases up to 0.2 report neither `retention` nor Report::unreached, and their compaction ignores
  /// history holds.
  bool is_after_0_2 = false;
  std::vector<std::string> absent_flags{};  ///< the settings whose value here is only the default
  std::string config_file{};                ///< if set, the member ignores flags

  /// Whether --voters was set. Release 0.2 does not report that, so any non-default value counts as set.
  bool has_explicit_voters() const { return are_voters_given || voters != kDefaultVoters; }
};

/// A member's replication progress, as the leader sees it.
struct Progress {
  std::chrono::nanoseconds since_contact{0};
  std::chrono::nanoseconds behind_for{0};  ///< since the member last had the leader's whole log
  // Whether `since_contact` and `behind_for`, respectively, are below the leader's limit.
  bool is_heard = false;
  bool confirms = false;
};

/// What a member reports about its own state.
struct Report {
  MemberId leader;  ///< 0 if the member knows no leader
  uint64_t term = 0;
  uint64_t committed_index = 0;
  uint64_t applied_index = 0;
  int64_t database_bytes = 0;
  int64_t database_bytes_in_use = 0;
  int64_t quota_bytes = 0;  ///< the quota that the member enforces
  WallTime started{};
  /// Earlier releases report neither this field nor the following ones.
  std::optional<LogReach> log;
  Stall stall;
  Repair repair;
  ClusterId cluster;
  MemberId id;
  Profile profile{};
  bool is_starting = false;  ///< the member has not caught up since startup
  bool is_defragmenting = false;
  /// Only from the leader: what autopilot is doing or waiting for, and why.
  std::vector<std::string> activities{};
  /// Only from the leader, which includes itself. A member is missing while it is too early to judge.
  std::map<MemberId, Progress> followers{};
  Disks disks{};
  int64_t compact_revision = 0;
  std::optional<WallTime> history_from{};
  bool awaits_vote = false;  ///< the member may be needed as a voter, and is not ready until promoted
  /// Members that do not respond to this member, and to which this member has no connection.
  std::vector<MemberId> unreached{};
  std::vector<Digest> digests{};  ///< the last few, oldest first
  bool is_hashing = false;
  Integrity integrity{};
  std::optional<identity::HistoryId> history{};  ///< missing from releases up to 0.3
  std::vector<std::string> conflicts{};          ///< see maintenance::ConflictReporter
  std::string data_summary{};  ///< only in answers to other members; see member::DescribeData
  settings::Settings settings{};
  WallTime clock{};  ///< when the report was made, to the second; 0 from releases up to 0.3
  std::optional<Vitals> vitals{};
  bool reclaims_space = false;   ///< only from the leader: compactions can keep the database within the quota
  RevisionAges revision_ages{};  ///< only with a retention by age

  bool IsOfHistory(const identity::HistoryId& id) const { return !history || identity::Match(*history, id); }
  /// The space for a second database, whose file can be twice the size of the bytes in use.
  int64_t database_copy_bytes() const { return 2 * database_bytes_in_use; }
  /// The free space that the data directory needs (docs/guide/production.md, "Disk space").
  int64_t needed_disk_bytes() const {
    return database_copy_bytes() + (disks.wal_free_bytes ? 0 : disks.wal_growth_bytes);
  }
  bool is_stalled_or_resyncing() const { return !stall.Why().empty() || (log && log->is_refilling); }
};

/// One member: its entry in the membership, and what the observer knows about the member.
struct MemberHealth : cluster::Member {
  /// How long the observer has been connected to the member without a break; empty if not connected. The
  /// observer counts as always connected to itself.
  std::optional<std::chrono::nanoseconds> connected_for;
  /// Whether the member responded to the last poll.
  bool answers = false;
  /// From the last response, however old. Empty if the Raft log shows that the member has since switched
  /// between etcd and Kvorum.
  std::optional<Versions> versions;
  /// The observer's applied index at the time of the last poll.
  uint64_t polled_at_index = 0;
  MonotonicTime asked_at{};
  /// The last poll predates a change of the cluster, so the member's release or address may have changed.
  bool is_outdated = false;
  std::optional<Report> report;
  std::string error;        ///< why there is no report
  bool is_waiting = false;  ///< a process responds at the member's address, but does not serve yet
  std::optional<Profile> last_profile;
  /// Replication progress as the leader reports it. Leaders that run etcd or an earlier release report none.
  std::optional<Progress> progress;

  /// Whether the member acknowledges the leader's entries (without `progress`: responds to polls), and has
  /// not reported a stall or a resync. See also ClusterHealth::IsHealthy.
  bool is_healthy() const {
    return (progress ? progress->confirms : answers) && !(report && report->is_stalled_or_resyncing());
  }
  /// The last reported profile, or the default profile if the member has never reported one.
  const Profile& profile() const;
  /// Whether both members report that they cannot reach each other. One report is enough if the other member
  /// is healthy but cannot report this.
  bool IsPartitionedFrom(const MemberHealth& other) const;
  /// For messages: the member's name, or else its ID.
  std::string label() const;
  /// Whether the member has published its name and client URLs at least once.
  bool has_started() const { return !name.empty(); }
};

struct Alarm {
  MemberId member;
  std::string name;  ///< "NOSPACE", "CORRUPT" or "UNKNOWN"
  int32_t type = 0;  ///< the number in etcd's protocol
  bool is_member_removed = false;
};

/// The state of a cluster, as one observer sees it at one moment. The observer is a member, or `kvorumctl`.
/// All arithmetic on quorums outside of raft/ is here.
struct ClusterHealth {
  using Predicate = absl::FunctionRef<bool(const MemberHealth&)>;

  std::vector<MemberHealth> members;
  std::vector<Alarm> alarms;
  std::string version;  ///< empty until it is decided
  cluster::Downgrade downgrade;
  cluster::Abilities abilities_in_use;
  settings::Settings settings;  ///< as in the observer's Raft log; see also cluster_settings.h

  /// The observer, if it is a member. A member that has just joined is not in `members` yet.
  struct Local {
    MemberId id;
    bool serves = true;  ///< false for a learner that refuses client requests
    /// The applied index in this report was read before all other fields of the ClusterHealth.
    Report report;
    /// The observer knows no leader, but knew one within the last election timeout.
    bool is_electing = false;
    std::optional<std::chrono::nanoseconds> leading_for;
    /// The observer has been ready since its start. A standby stays ready when a voter fails later.
    bool has_been_ready = false;
  };
  Local local;

  const MemberHealth* Find(MemberId id) const;

  /// The smallest number that is more than half of `count`.
  static constexpr size_t Majority(size_t count) { return count / 2 + 1; }
  size_t CountVoters(Predicate which) const;
  size_t voters() const;
  size_t quorum() const { return Majority(voters()); }
  bool IsQuorum(Predicate which) const { return CountVoters(which) >= quorum(); }
  bool runs_itself() const { return abilities_in_use.contains(cluster::kAutopilot); }
  bool is_paused() const { return settings.Number(settings::kPaused) != 0; }
  /// As Profile::voters; 0 until a leader has recorded the number.
  uint32_t wanted_voters() const { return static_cast<uint32_t>(settings.Number(settings::kVoters)); }
  /// The leader named by the report with the highest term. Null if there is none, or after a step-down.
  const MemberHealth* leader() const;
  /// Like MemberHealth::is_healthy, with one more condition if the leader reports no progress for the member:
  /// while the cluster has a leader, the member's report must name a leader too.
  bool IsHealthy(const MemberHealth& member) const;

  enum class Service : uint8_t {
    kAvailable,
    kNoLeader,  ///< although a quorum is healthy
    kDown,
    kUnknown,  ///< the members that the observer cannot reach could form a quorum
  };
  Service service() const;
  /// How many more voters may fail before writes fail. Negative if fewer than a quorum are healthy.
  int FailureTolerance() const;
  /// Whether the cluster would keep quorum if this member stopped.
  bool KeepsQuorumWithout(const MemberHealth& member) const;
  /// A member whose peer certificate has expired, or null. Open connections work, but a restart ends them.
  const MemberHealth* FindExpiredPeer() const;
  /// Whether the cluster would keep quorum, and this member could reconnect after a restart.
  bool MayStop(const MemberHealth& member) const;
  /// Whether the cluster would keep quorum if this member were removed, which may make the quorum smaller.
  bool MayRemove(const MemberHealth& member) const {
    return !member.votes() || CouldElectWithout(member, Majority(voters() - 1));
  }
  /// The target number of voters: `wanted`, or for kAsManyAsFit 3, 5 or 7 depending on `members`.
  static size_t VotersFor(uint32_t wanted, size_t members);
  /// Whether a standby should be promoted on the way to `wanted` voters. An even number of voters tolerates
  /// no more failures than one voter fewer, and has more members that can fail.
  bool MayGrow(size_t wanted, size_t standbys) const {
    return voters() < wanted && (voters() % 2 == 0 || voters() + 1 == wanted || standbys > 1);
  }
  /// The zones whose loss would leave fewer than a quorum healthy. Empty unless the voters span several
  /// zones.
  std::vector<std::string> ZonesAtRisk() const;
  /// Whether the cluster would tolerate as many failures with one voter fewer.
  bool HasUselessVoter() const { return voters() > 0 && voters() % 2 == 0; }

  /// The number of entries that some member knows to be committed and `member` has not applied.
  /// REQUIRES: `member` has a report
  uint64_t EntriesBehind(const MemberHealth& member) const;
  /// Whether a voter other than `member` is serving and can reach `votes` serving voters, including itself.
  bool CouldElectWithout(const MemberHealth& member, size_t votes) const;
};

}  // namespace kvorum::health
