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
#include "node/health/etcd_facts.h"
#include "node/health/report.h"
#include "store/cluster/cluster.h"
#include "store/identity/history_id.h"
#include "store/settings/settings.h"

namespace kvorum::health {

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
  /// Replication progress as the leader reports it. Leaders that run etcd report none.
  std::optional<Progress> progress;
  /// Only for a member that runs etcd, once the observer has tried to read its metrics.
  std::optional<EtcdFacts> etcd;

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
  /// Before the member's first response, the attributes that the member has published in the Raft log decide.
  bool runs_etcd() const {
    return versions ? versions->kvorum.empty() : !client_urls.empty() && !is_kvorum && !report;
  }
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
