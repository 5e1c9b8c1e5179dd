#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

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

/// How a member's data compares with that of the cluster's etcd members. The numbers are the values of the
/// metric kvorum_server_etcd_check.
enum class EtcdCheck : uint8_t {
  kNone,         ///< the cluster has no etcd member
  kPassed,       ///< every etcd member that responds has the same revision and auth revision
  kUnconfirmed,  ///< evidence is missing
  kSuspect,      ///< evidence is missing, and there is a reason to expect a difference
  kDisputed,     ///< a difference is proven, and no majority of etcd voters decides
  kOutvoted,     ///< a majority of the voters runs etcd and agrees on other data; the member serves no client
};

/// How far a member's data can be trusted.
struct alignas(8) Integrity {
  bool is_copy = false;             ///< the data came from one other member; the rest have not confirmed it
  bool has_hash_mismatch = false;   ///< hash mismatch with a voter, and no quorum agrees on one hash
  bool claims_repair = false;       ///< the member is about to stop for a repair
  bool is_doomed = false;           ///< a restart would fail, and no other member could repair this one
  bool differs_from_voter = false;  ///< see repair::LearnerComparison
  EtcdCheck etcd = EtcdCheck::kNone;

  bool differs_from_etcd() const { return etcd >= EtcdCheck::kDisputed; }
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
  /// No later entry of the log changes the membership.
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
  int64_t retention = 0;                    ///< --auto-compaction-retention, as settings::kRetention
  int64_t quota_bytes = 0;                  ///< --quota-backend-bytes
  bool is_reported = false;                 ///< by a running Kvorum member; false for etcd
  std::vector<std::string> absent_flags{};  ///< the settings whose value here is only the default
  std::string config_file{};                ///< if set, the member ignores flags
  /// For people: the settings that the member was given but ignores, such as unknown keys.
  std::vector<std::string> ignored_settings{};
  bool is_shadow = false;       ///< implies `is_replica`, so that no release promotes the member
  bool has_force_flag = false;  ///< --force-new-cluster

  // What the role implies. Only code that is about shadows themselves should test `is_shadow`.
  /// Proposes more than its own attributes: clients' writes, alarms, promotions and the expiry of leases.
  bool affects_cluster() const { return !is_shadow; }
  /// Other members may act on this member's hashes, digests and member list.
  bool is_data_trusted() const { return !is_shadow; }
  /// Once promoted, the member is a regular voter and may stay the leader.
  bool is_fit_to_vote() const { return !is_shadow; }
  /// The member's flags, quota and release should match those of the other members.
  bool shares_settings() const { return !is_shadow; }
};

/// A member's replication progress, as the leader sees it.
struct Progress {
  std::chrono::nanoseconds since_contact{0};
  std::chrono::nanoseconds behind_for{0};  ///< since the member last had the leader's whole log
  // Whether `since_contact` and `behind_for`, respectively, are below the leader's limit.
  bool is_heard = false;
  bool confirms = false;
};

/// The last snapshot that a member has sent to a client.
struct LastSnapshot {
  WallTime time{};
  bool is_unconfirmed = false;  ///< the member had no leader, so the snapshot may be stale
  bool lacks_v2_keys = false;   ///< the client may not read them

  /// What the snapshot lacks or may lack, as a predicate of "the snapshot"; empty if the snapshot is
  /// complete.
  std::string Flaws() const {
    const std::string stale = "may be stale, because the member had no leader";
    const std::string v2 = "lacks the v2 keys, because the caller may not read them";
    return is_unconfirmed ? stale + (lacks_v2_keys ? ", and " + v2 : "") : lacks_v2_keys ? v2 : "";
  }
};

/// What the leader knows about the use of the quota.
struct SpaceReport {
  bool is_reclaimed = false;            ///< compactions can keep the database within the quota
  bool is_short = false;                ///< the leader warns, or has compacted ahead of Kubernetes
  bool overrides_retention = false;     ///< the leader compacts for space despite a retention
  int64_t uncompressed_live_bytes = 0;  ///< 0 unless the database is compressed, and this exceeds the quota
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
  std::string data_summary{};         ///< only in answers to other members; see member::DescribeData
  std::vector<uint64_t> ancestors{};  ///< see recovery::IdentityRecord::ancestors
  settings::Settings settings{};
  WallTime clock{};  ///< when the report was made, to the second; 0 from releases up to 0.3
  std::optional<Vitals> vitals{};
  SpaceReport space{};           ///< only from the leader
  RevisionAges revision_ages{};  ///< only with a retention by age
  std::optional<LastSnapshot> last_snapshot{};
  std::string etcd_detail{};  ///< for people: the difference from etcd, or why evidence is missing

  bool IsOfHistory(const identity::HistoryId& id) const { return !history || identity::Match(*history, id); }
  /// The space for a second database, whose file can be twice the size of the bytes in use.
  int64_t database_copy_bytes() const { return 2 * database_bytes_in_use; }
  /// The free space that the data directory needs (docs/guide/space.md, "Disk space").
  int64_t needed_disk_bytes() const {
    return database_copy_bytes() + (disks.wal_free_bytes ? 0 : disks.wal_growth_bytes);
  }
  bool is_stalled_or_resyncing() const {
    return !stall.Why().empty() || (log && log->is_refilling) || integrity.etcd == EtcdCheck::kOutvoted;
  }
};

}  // namespace kvorum::health
