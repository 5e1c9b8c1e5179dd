#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "consensus/raft/types.h"
#include "consensus/replication/ports.h"
#include "consensus/replication/stage_times.h"
#include "consensus/snap/snapshotter.h"
#include "consensus/wal/log_storage.h"
#include "node/health/cluster_health.h"
#include "node/member/greeting.h"
#include "node/member/history.h"
#include "store/backend/backend.h"
#include "store/cluster/cluster.h"
#include "store/lease/lessor.h"
#include "store/mvcc/store.h"

namespace kvorum::member {

/// The whole state of a member at one position of the log.
struct StateCopy {
  raft::Snapshot snapshot;  ///< position, configuration, and the tree of the v2 API as its data
  int64_t revision = 0;
  int64_t unix_seconds = 0;  ///< of apply::LogClock
  std::unique_ptr<backend::ReadView> database;
};

/// A snapshot on its way to a member that is too far behind for the log.
struct OutgoingSnapshot {
  raft::Message message;  ///< a kSnap; its metadata say which position `database` stands at
  std::unique_ptr<backend::ReadView> database;
};

/// Where raft messages to other members leave. Nothing here blocks.
class PeerTransport : public replication::Transport {
 public:
  /// Streams the database; what became of it is told by PeerReceiver::ReportSnapshot, always. Thread-safe.
  virtual void SendSnapshot(OutgoingSnapshot snapshot) = 0;
  /// The members to keep connections to changed. Called on the apply executor, or before the member starts. A
  /// peer that is known already takes the new URLs.
  virtual void AddPeer(raft::NodeId id, const std::vector<std::string>& peer_urls) = 0;
  virtual void RemovePeer(raft::NodeId id) = 0;
  virtual void UpdatePeer(raft::NodeId id, const std::vector<std::string>& peer_urls) = 0;
  /// This member has adopted a history ID. Closes the connections to peers of other histories. Thread-safe.
  virtual void SetHistory(const identity::HistoryId& /*history*/) {}
};

/// Evidence that another machine's history conflicts with this member's.
struct Conflict {
  MemberId other;
  std::string url{};       ///< one of its peer URLs; empty if unknown
  std::string evidence{};  ///< empty if the machine has stopped serving, which ends the conflict
  /// Set if the other member has sent a leader's message to this member. Empty if the histories match.
  std::optional<identity::HistoryId> leader_history{};
};
inline constexpr std::string_view kOtherHistory = "the history IDs differ";
inline constexpr std::string_view kClaimsRemoval = "the other member says that this member was removed";

/// Why somebody at a peer's URL turned a request of this member down. Whoever has that address now may be
/// another member, or of another cluster.
struct Refusal {
  enum class Reason : uint8_t { kSenderRemoved, kOther };
  Reason reason = Reason::kOther;
  ClusterId cluster;      ///< of who answered; 0: not said
  raft::NodeId sender;    ///< of the message, which may have been forwarded for another member
  raft::NodeId remote{};  ///< the member that the request was meant for
};

/// What the transport tells a member. Thread-safe; nothing here blocks.
class PeerReceiver {
 public:
  virtual ~PeerReceiver() = default;
  /// A message from another member, kSnap excepted.
  virtual void Receive(raft::Message message) = 0;
  /// A kSnap, whose database lies with the SnapshotStorage by now, durably. `done` once the message is taken
  /// in (not: installed).
  virtual void ReceiveSnapshot(raft::Message message, absl::AnyInvocable<void(absl::Status)> done) = 0;
  /// A message to `id` was dropped or failed.
  virtual void ReportUnreachable(raft::NodeId id) = 0;
  /// The process of `id` seems to have ended: its connections were closed, and nobody takes new ones.
  virtual void ReportGone(raft::NodeId id) = 0;
  virtual void ReportSnapshot(raft::NodeId id, bool finished) = 0;
  virtual void OnRefused(const Refusal& refusal) = 0;
  virtual void OnConflict(Conflict /*conflict*/) {}
};

/// What other members show of themselves on their peer URLs.
using PeerVersions = health::Versions;
struct PeerMembers {
  ClusterId cluster_id;
  std::vector<cluster::Member> members;
};

/// Questions to other members over their peer URLs (docs/internals/etcd/peer-protocol.md, "Questions to other
/// members"). The URLs are tried in turn, once, until one answers; the caller tries again where that makes
/// sense. Errors besides the answer's own: Unavailable where none could be reached, DeadlineExceeded.
/// Thread-safe; nothing blocks; `done` runs on any thread, once.
class PeerCalls {
 public:
  using Urls = std::vector<std::string>;
  template <typename T>
  using Done = absl::AnyInvocable<void(absl::StatusOr<T>)>;
  virtual ~PeerCalls() = default;

  virtual void RenewLease(Urls urls, LeaseId id, MonotonicTime deadline, Done<int64_t> done) = 0;
  /// One result for each ID, as from Leases::RenewAsLeader. Errors besides: Unimplemented from etcd and from
  /// releases that know only RenewLease.
  virtual void RenewLeases(Urls urls, const std::vector<LeaseId>& ids, MonotonicTime deadline,
                           Done<std::vector<int64_t>> done) = 0;
  virtual void LeaseTimeToLive(Urls urls, LeaseId id, bool with_keys, MonotonicTime deadline,
                               Done<lease::LeaseView> done) = 0;
  /// The members after the promotion. Unauthenticated: the learner is ready, but the leader promotes it only
  /// for root.
  virtual void PromoteMember(Urls urls, MemberId id, MonotonicTime deadline,
                             Done<std::vector<cluster::Member>> done) = 0;
  virtual void HashKv(Urls urls, ClusterId cluster, int64_t revision, MonotonicTime deadline,
                      Done<mvcc::HashResult> done) = 0;
  virtual void Members(Urls urls, MonotonicTime deadline, Done<PeerMembers> done) = 0;
  /// Errors besides: Aborted, with the reason, from a process that does not serve yet.
  virtual void Versions(Urls urls, MonotonicTime deadline, Done<PeerVersions> done) = 0;
  /// Errors besides: NoReportError; FailedPrecondition from a member of another cluster.
  virtual void Report(Urls urls, MonotonicTime deadline, Done<health::Report> done) = 0;
  /// The metrics page of the etcd member `id`, from its client URLs.
  virtual void EtcdMetrics(Urls /*client_urls*/, MemberId /*id*/, MonotonicTime /*deadline*/,
                           Done<std::string> done) {
    done(absl::UnimplementedError("this process cannot contact client URLs"));
  }
  /// Somebody else has answered there: the next call is not to use the same connection.
  virtual void Disconnect(const Urls& /*urls*/) {}
  virtual void DowngradeEnabled(Urls urls, MonotonicTime deadline, Done<bool> done) = 0;
  /// Errors besides: Unimplemented from a server that was not started with --join; PermissionDenied if the
  /// two have different secrets.
  virtual void Greet(std::string url, const Greeting& own, MonotonicTime deadline, Done<Greeting> done) = 0;
  /// Answers when it is done. Needs auto-maintenance, as a flag of that member or as the setting.
  virtual void Defragment(Urls urls, MonotonicTime deadline, Done<bool> done) = 0;
};

/// Where the member's snapshots are kept: asynchronous, for a snapshot is a file that is synced.
class SnapshotStorage : public replication::SnapshotWriter {
 public:
  /// The database that was received with the snapshot at `index`. NotFound where there is none, DataLoss
  /// where it is damaged. `done` runs on the storage's thread. Thread-safe.
  virtual void OpenDatabase(
      raft::Index index,
      absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<backend::ReadView>>)> done) = 0;
  /// The databases of snapshots up to `index` are not needed any more. Thread-safe.
  virtual void ReleaseDatabases(raft::Index index) = 0;
};

/// Everything a member needs of the outside: the real program plugs in threads, disk and network, the
/// simulator its own. All borrowed, and living longer than the member.
struct Ports {
  const Clock* clock = nullptr;
  Executor* raft_executor = nullptr;         ///< owns the consensus core
  Executor* apply_executor = nullptr;        ///< the one writer of store, leases and membership
  Executor* background_executor = nullptr;   ///< long reads: watch catch-up, hashes
  Executor* maintenance_executor = nullptr;  ///< polls the other members; never waits for a disk
  wal::LogStorage* log = nullptr;
  replication::WalFiles wal{};
  SnapshotStorage* snapshots = nullptr;
  backend::Backend* backend = nullptr;
  PeerTransport* transport = nullptr;  ///< null: a member without peers
  /// Null: nobody is asked. Whoever owns it lets no `done` run any more before the member is destroyed.
  PeerCalls* calls = nullptr;
  History* history = nullptr;  ///< null: nothing is remembered but the state
  Random* random = nullptr;    ///< used on the raft executor only
  Logger* logger = nullptr;
  metrics::Registry* metrics = nullptr;
  replication::StageTimes* stage_times = nullptr;  ///< may be null
  /// The log, a snapshot or the database failed: nothing is acknowledged any more and the process has to
  /// stop. Called once, from any thread, without locks; must return at once.
  std::function<void(absl::Status)> on_fatal;
  /// Called instead of `on_fatal` if the member's data is corrupt or lost, which a repair can fix.
  std::function<void(const absl::Status&)> on_corruption;
  /// This member was removed from the cluster for good and has said so in the log: the process has to end,
  /// with exit status 0. Called once, from any thread, without locks; must return at once. Null: as on_fatal.
  std::function<void()> on_removed;
  /// Another member's database, of this index, is about to replace this one's, unless this fails. Called on
  /// the thread of `snapshots`, and may wait for the disk. May be null.
  std::function<absl::Status(uint64_t index)> on_copy = nullptr;
  /// Called for each piece of evidence, from any thread; must return at once. May be null.
  std::function<void(Conflict)> on_conflict = nullptr;
};

}  // namespace kvorum::member
