#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "consensus/raft/raw_node.h"
#include "consensus/raft/storage.h"
#include "consensus/replication/acked_indexes.h"
#include "consensus/replication/confirmations.h"
#include "node/health/health_poller.h"
#include "node/health/notice_board.h"
#include "node/member/beside_etcd.h"
#include "node/member/database.h"
#include "node/member/leases.h"
#include "node/member/membership.h"
#include "node/member/options.h"
#include "node/member/ports.h"
#include "node/member/reads.h"
#include "node/member/writes.h"
#include "store/apply/alarm_store.h"
#include "store/auth/simple_tokens.h"
#include "store/cluster/cluster.h"

namespace kvorum::quotas {
class Enforcer;
}  // namespace kvorum::quotas

namespace kvorum::member {

/// What a member goes on from: a log, read from disk or made by bootstrap, and whose member it is.
struct StartState {
  MemberId id;
  ClusterId cluster_id;
  std::unique_ptr<raft::MemoryStorage> log;  ///< snapshot, hard state and entries; see wal::StoredLog
  /// A new cluster: its first members, in id order. Empty on a restart.
  std::vector<cluster::Member> bootstrap_members;
  /// Joining a cluster that exists: who is in it, so that they can be reached before the log tells.
  std::vector<cluster::Member> known_members;
  raft::EntryId min_log_end;        ///< see raft::Config
  bool heeds_acked_indexes = true;  ///< see replication::AckedIndexes
  health::Repair repair;
  identity::HistoryId history{};
  bool was_imported = false;  ///< etcd has applied the first entries of the log
};

/// What a member shows of itself; a copy.
struct MemberStatus {
  MemberId leader;  ///< 0: none known
  /// When the leader that was known last became known.
  WallTime leader_since{};
  WallTime started{};
  MonotonicTime elected_at{};  ///< when this member was last elected
  uint64_t term = 0;
  uint64_t committed_index = 0;
  uint64_t applied_index = 0;
  uint64_t applied_term = 0;  ///< of the last entry applied
  /// None is known, but there was one an election timeout ago: others would still take it for alive.
  bool is_electing = false;
  bool is_leader = false;
  cluster::Role role = cluster::Role::kVoter;
  bool is_in_quorum = false;  ///< see recovery::Position
  bool ready = false;         ///< has published itself: clients may be served
  raft::Role raft_role = raft::Role::kFollower;
  uint64_t vote = 0;
};

/// The part of a member's report that takes longer to get than MemberStatus.
struct Condition {
  health::LogReach log;
  health::Stall stall;
  health::Repair repair;
  bool is_defragmenting = false;
  bool is_hashing = false;
  std::vector<health::Digest> digests{};
  health::Integrity integrity{};
  int64_t key_count = 0;
};

/// One member of a cluster: the replicated log, the state that it is applied to, and a narrow interface for
/// each thing that can be asked of them. All I/O comes through Ports.
///
/// All methods, also those of the interfaces, are thread-safe. Callbacks run on one of the member's threads
/// and must return at once. Each is called exactly once, also at a stop ("etcdserver: server stopped").
class Member {
 public:
  /// Builds the store, leases and membership from the backend, and takes the log over. Errors: DataLoss if
  /// they contradict each other.
  static absl::StatusOr<std::unique_ptr<Member>> Create(MemberOptions options, const Ports& ports,
                                                        StartState start);
  virtual ~Member() = default;

  /// Starts ticking. Calls `ready` when the member has published its name and client URLs through the log.
  virtual void Start(absl::AnyInvocable<void()> ready) = 0;
  /// Fails what waits, lets the apply thread finish, and calls `done`. The owner then stops the ports, first
  /// the log and then the executors, before it destroys the member.
  virtual void Stop(absl::AnyInvocable<void()> done) = 0;

  virtual Writes& writes() = 0;
  virtual Reads& reads() = 0;
  virtual Leases& leases() = 0;
  virtual Membership& membership() = 0;
  virtual Database& database() = 0;
  virtual health::HealthPoller& health() = 0;
  virtual health::NoticeBoard& notices() = 0;
  /// For the transport.
  virtual PeerReceiver& peers() = 0;
  /// See replication::AckedIndexes.
  virtual void SetAckedIndexes(replication::AckedIndexes::Map acked) = 0;
  /// See replication/only_voter.h.
  virtual void SetOnlyVoterSince(raft::Index index) = 0;
  /// For its report. It sends no snapshot while it is disputed, and takes no write from a client while it is
  /// doomed.
  virtual void SetIntegrity(health::Integrity integrity) = 0;
  /// While the cluster has an etcd member, this member proposes no contested entry, holds clients after one,
  /// and traces the entries that it applies.
  virtual void SetBesideEtcd(bool is_beside_etcd) = 0;
  virtual BesideEtcd& beside_etcd() = 0;
  /// Writes a snapshot file soon, whether one is due or not.
  virtual void RequestSnapshot() = 0;
  /// See AddressBook.
  virtual void LearnAddress(MemberId id, const std::vector<std::string>& peer_urls) = 0;

  // The state, for reading.

  virtual const MemberOptions& options() const = 0;
  MemberId id() const { return cluster().local(); }
  ClusterId cluster_id() const { return cluster().id(); }
  /// The ID that this member shows to its peers.
  virtual identity::HistoryId history_id() const = 0;
  /// Whether it answers all requests, which a mere learner does not.
  bool serves() const {
    return cluster().local_role() == cluster::Role::kVoter || options().serves_as_learner;
  }
  const health::Profile& profile() const { return options().profile; }
  /// Prefer the properties of `profile()`, such as `affects_cluster()`.
  bool is_shadow() const { return profile().is_shadow; }
  virtual MemberStatus status() const = 0;
  virtual Condition condition() const = 0;
  /// See replication::RaftLoop::GetStatus.
  virtual void GetRaftStatus(absl::AnyInvocable<void(absl::StatusOr<raft::Status>)> done) = 0;
  /// Empty unless it leads in `term`.
  virtual replication::Confirmations::All confirmations(uint64_t term) const = 0;
  /// The same as in the status, but cheaper.
  virtual uint64_t applied_index() const = 0;
  /// Likewise.
  virtual MemberId leader() const = 0;
  int64_t current_revision() { return reads().current_revision(); }
  virtual const cluster::Cluster& cluster() const = 0;
  virtual std::vector<apply::Alarm> alarms() const = 0;  ///< by member, then type
  virtual const quotas::Enforcer& prefix_quotas() const = 0;
  virtual const lease::Lessor& lessor() const = 0;
  virtual const auth::Store& auth() const = 0;
  virtual auth::SimpleTokens& tokens() = 0;
  /// The keys of the v2 API, for reads and watches.
  virtual v2store::Store& v2_store() = 0;
  /// When revisions were made; null if that is not recorded.
  virtual const History* history() const = 0;

 private:
  friend class Inspect;
  virtual void CheckReplication() = 0;
};

}  // namespace kvorum::member
