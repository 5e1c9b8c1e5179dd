#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "apply/alarm_store.h"
#include "apply/request.h"
#include "auth/simple_tokens.h"
#include "auth/store.h"
#include "base/ids.h"
#include "base/version.h"
#include "cluster/cluster.h"
#include "lease/lessor.h"
#include "member/ports.h"
#include "member/read_view.h"
#include "member/watch_stream.h"
#include "mvcc/store.h"
#include "raft/storage.h"
#include "raft/types.h"
#include "replication/options.h"
#include "v2store/store.h"

namespace kvorum::member {

struct MemberOptions : replication::Options {
  std::string name = "default";
  std::vector<std::string> advertise_client_urls;
  uint64_t snapshot_count = 10'000;
  uint64_t max_request_bytes = 1'572'864;
  /// Revocations of leases go on until the applier is twice as far behind as where others are refused.
  bool priority_requests = false;
  /// Proposals that wait for their result are refused beyond this.
  uint64_t max_pending_bytes = uint64_t{512} << 20;
  int64_t quota_bytes = int64_t{2} << 30;  ///< negative: none
  size_t compaction_batch_limit = 1'000;
  /// Between the steps; 0: as long as leaves others most of the applier's time.
  std::chrono::nanoseconds compaction_sleep_interval{0};
  std::chrono::nanoseconds warning_apply_duration = std::chrono::milliseconds(100);
  /// Refuses changes of the membership after which too few members could be running.
  bool strict_reconfig_check = true;
  size_t max_learners = cluster::kMaxLearners;
  std::chrono::nanoseconds auth_token_ttl = auth::SimpleTokens::kDefaultTtl;
  /// A lease that is not renewed for so long gets a countdown.
  std::chrono::seconds lease_checkpoint_interval{300};
  /// The release that other members are told: the cluster's version is the oldest one's. At most kApiVersion;
  /// an older one keeps a way into the cluster open for members of that release.
  std::string release = std::string(kApiVersion);
  /// What this member tells the others that it can do.
  cluster::Abilities abilities = cluster::KnownAbilities();
  /// How often the leader looks whether a downgrade has come to its end; 0: never.
  std::chrono::nanoseconds downgrade_check_time = std::chrono::seconds(5);

  // Comparing hashes of the store with other members.
  bool initial_corrupt_check = false;              ///< before a member with data begins
  std::chrono::nanoseconds corrupt_check_time{0};  ///< on the leader, so often; 0: never
  bool compact_hash_check = false;                 ///< of compactions, on the leader
  std::chrono::nanoseconds compact_hash_check_time = std::chrono::minutes(1);
};

/// What a member goes on from: a log in memory, read from disk or made by bootstrap, and whose member it is.
struct StartState {
  MemberId id;
  ClusterId cluster_id;
  std::unique_ptr<raft::MemoryStorage> log;  ///< snapshot, hard state and entries
  /// A new cluster: its first members, in id order. Empty on a restart.
  std::vector<cluster::Member> bootstrap_members;
  /// Joining a cluster that exists: who is in it, so that they can be reached before the log tells.
  std::vector<cluster::Member> known_members;
};

/// What a member shows of itself; a copy.
struct MemberStatus {
  MemberId leader;  ///< 0: none known
  /// When the leader that was known last became known.
  WallTime leader_since{};
  uint64_t term = 0;
  uint64_t committed_index = 0;
  uint64_t applied_index = 0;
  uint64_t applied_term = 0;  ///< of the last entry applied
  /// None is known, but there was one an election timeout ago: others would still take it for alive.
  bool is_electing = false;
  bool is_leader = false;
  bool is_learner = false;
  bool ready = false;  ///< has published itself: clients may be served
  raft::Role role = raft::Role::kFollower;
  uint64_t vote = 0;
  /// A write of the log has been under way for longer than two election timeouts.
  bool disk_stalled = false;
};

/// One member of a cluster: proposals go through consensus and the log, are applied in order to the store,
/// leases and membership, and answered; reads are confirmed against the leader. All I/O is injected (Ports).
///
/// Thread rule: every public method is thread-safe unless it says otherwise. Callbacks run on an executor of
/// the member, those of reads also on the thread that brings another member's message, and must return at
/// once; they are called exactly once, also at a stop ("etcdserver: server stopped").
class Member : public PeerReceiver {
 public:
  /// Builds store, leases and membership from the backend and takes the log over. Errors: DataLoss where they
  /// contradict each other.
  static absl::StatusOr<std::unique_ptr<Member>> Create(MemberOptions options, const Ports& ports,
                                                        StartState start);
  ~Member() override = default;

  /// Starts ticking. `ready` is called when the member has published its name and client URLs through the
  /// log.
  virtual void Start(absl::AnyInvocable<void()> ready) = 0;
  /// Fails what waits, lets the applier finish, and calls `done`. The ports stay the owner's to stop: first
  /// the log, then the executors, and only then the member is destroyed.
  virtual void Stop(absl::AnyInvocable<void()> done) = 0;

  virtual const MemberOptions& options() const = 0;
  virtual MemberId id() const = 0;
  virtual ClusterId cluster_id() const = 0;
  virtual MemberStatus status() const = 0;
  /// The status' field alone, without the cost of the rest.
  virtual uint64_t applied_index() const { return status().applied_index; }

  // Requests.

  virtual apply::RequestId NextRequestId() = 0;

  /// A request on its way into the log.
  struct Proposal {
    apply::RequestId id;
    Bytes entry;             ///< says the same id
    MonotonicTime deadline;  ///< at most options().request_timeout() from now counts
    apply::Done done;
    /// Of the v2 API: held back while a member could not apply it, which the error (FailedPrecondition)
    /// names. Its size is api/'s to limit.
    bool is_v2 = false;
  };
  /// The way into the log: agrees on requests, in their order, and gives the result of each. Many in one call
  /// wake the member's threads once. They are moved from. Errors besides the requests' own: "etcdserver:
  /// request is too large", "etcdserver: too many requests", "etcdserver: request timed out" and its variants
  /// (docs/reference/v3-errors.md, "Time-outs"), "etcdserver: server stopped".
  virtual void ProposeAll(std::span<Proposal> proposals) = 0;
  /// Of a request of `identity`: nobody while authentication is off.
  Proposal NewProposal(const apply::Request& request, const auth::Caller& identity, MonotonicTime deadline,
                       apply::Done done);
  /// Makes one and proposes it.
  void Propose(const apply::Request& request, const auth::Caller& identity, MonotonicTime deadline,
               apply::Done done);

  /// Goes on waiting for a request whose time ran out, for `patience`; it is not proposed again. To be
  /// called inside its `done`, so that nothing is applied in between.
  virtual void AwaitOverdue(apply::RequestId id, std::chrono::nanoseconds patience, apply::Done done) = 0;

  /// Waits until a read on this member sees everything that was acknowledged before the call. True: that is
  /// so already, and `done` is not called. Reads that wait together share one round.
  virtual bool ConfirmRead(MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)>* done) = 0;

  /// "etcdserver: no space" where a write of `cost_bytes` would cross the quota, which also raises the alarm.
  virtual absl::Status CheckQuota(int64_t cost_bytes) = 0;

  /// Runs the scheduled compaction's end: `done` when the removal of everything up to `revision` is finished
  /// and committed to disk.
  virtual void WaitCompacted(int64_t revision, absl::AnyInvocable<void(absl::Status)> done) = 0;

  // The v2 API (docs/reference/v2-replication.md). Reads and watches go to v2_store() itself; one that has to
  // see everything acknowledged asks ConfirmRead first.

  struct V2Outcome {
    /// Why it was not applied, in etcd's internal texts; FailedPrecondition where a member of the cluster
    /// could not apply it, which the message names.
    absl::Status status;
    v2store::Result result;   ///< where the status is OK
    uint64_t raft_index = 0;  ///< the commit index when it was applied
    uint64_t raft_term = 0;   ///< of the last entry applied
  };
  /// What a write's result says.
  static V2Outcome OutcomeOf(apply::Result result);

  /// Proposes a request, which gets an id.
  void ProposeV2(v2store::RequestView request, MonotonicTime deadline,
                 absl::AnyInvocable<void(V2Outcome)> done);
  virtual v2store::Store& v2_store() = 0;

  virtual void Defragment(absl::AnyInvocable<void(absl::Status)> done) = 0;
  virtual void HashKv(int64_t revision, absl::AnyInvocable<void(absl::StatusOr<mvcc::HashResult>)> done) = 0;
  /// The hash over the whole database (docs/reference/v3-api.md, "Hash").
  virtual void HashDatabase(absl::AnyInvocable<void(absl::StatusOr<uint32_t>)> done) = 0;
  /// The whole database as of one position of the log. Everything up to there was committed to disk when the
  /// view was made, so that it has nothing that a finished compaction removed.
  struct DatabaseView {
    std::unique_ptr<backend::ReadView> view;
    backend::AppliedPosition position;
  };
  virtual void ReadDatabase(absl::AnyInvocable<void(absl::StatusOr<DatabaseView>)> done) = 0;

  /// The granted TTL, or "lease not found". Done in the leader's memory, unless the lease has a countdown.
  /// `done` may run inside the call, here and in LeaseTimeToLive, where nothing has to be waited for.
  virtual void RenewLease(LeaseId id, absl::AnyInvocable<void(absl::StatusOr<int64_t>)> done) = 0;
  virtual void LeaseTimeToLive(LeaseId id, bool with_keys,
                               absl::AnyInvocable<void(absl::StatusOr<lease::LeaseView>)> done) = 0;
  /// A linearizable read.
  virtual void ListLeases(MonotonicTime deadline,
                          absl::AnyInvocable<void(absl::StatusOr<std::vector<LeaseId>>)> done) = 0;

  // The cluster (docs/reference/v3-api.md, "Members"). Each gives the members as of the change. Errors: those
  // of docs/reference/v3-errors.md, "Internal texts", and those of Propose.
  using MembersDone = absl::AnyInvocable<void(absl::StatusOr<std::vector<cluster::Member>>)>;

  // What AddMember and RemoveMember refuse at once, for it would risk the quorum.
  virtual absl::Status CheckAdd(const cluster::Member& member) const = 0;
  virtual absl::Status CheckRemove(MemberId id) const = 0;
  /// `member`: peer URLs, and whether it begins as a learner; gets its id from its URLs and the time. The new
  /// member is the one of `members` that has these URLs.
  virtual void AddMember(cluster::Member member, MonotonicTime deadline, MembersDone done) = 0;
  virtual void RemoveMember(MemberId id, MonotonicTime deadline, MembersDone done) = 0;
  virtual void UpdateMember(MemberId id, std::vector<std::string> peer_urls, MonotonicTime deadline,
                            MembersDone done) = 0;
  /// The leader decides whether the learner has caught up; asked for on another member, it is asked there.
  virtual void PromoteMember(MemberId id, MonotonicTime deadline, MembersDone done) = 0;
  /// On the leader: whether it would promote the learner now.
  virtual void CheckPromotion(MemberId id, absl::AnyInvocable<void(absl::Status)> done) = 0;
  /// `done` when `to` leads. Errors: "etcdserver: not leader", "etcdserver: bad leader transferee" and time
  /// outs.
  virtual void MoveLeader(MemberId to, MonotonicTime deadline,
                          absl::AnyInvocable<void(absl::Status)> done) = 0;

  enum class DowngradeAction : uint8_t { kValidate, kEnable, kCancel };
  /// `done` gets the cluster version.
  virtual void ChangeDowngrade(DowngradeAction action, std::string target_version, MonotonicTime deadline,
                               absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) = 0;

  /// A copy of the state as of some moment from now on, on any thread. Not called where the member stops.
  virtual void CopyState(absl::AnyInvocable<void(StateCopy)> done) = 0;

  // Reads of keys: nobody gets the store itself.

  /// What `caller` may read: nobody while authentication is off. He outlives the view.
  ReadView OpenRead(const auth::Caller& caller) { return ReadView(&store(), &auth(), caller); }
  /// `ready` as mvcc::WatchHub::NewStream's.
  std::unique_ptr<WatchStream> NewWatchStream(WatchStream::Identify identify,
                                              absl::AnyInvocable<void()> ready) {
    return std::unique_ptr<WatchStream>(
        new WatchStream(&store(), &auth(), std::move(identify), std::move(ready)));
  }
  /// When revisions were made; null: nobody remembers.
  virtual const History* history() const = 0;
  /// The store's revision.
  int64_t current_revision() { return store().current_revision(); }
  /// Whether the store can be read at all. Errors: those of Store::Range.
  absl::Status CheckStore();

  // Parts, for reading.

  virtual const lease::Lessor& lessor() const = 0;
  virtual const cluster::Cluster& cluster() const = 0;
  virtual const auth::Store& auth() const = 0;
  virtual auth::SimpleTokens& tokens() = 0;
  virtual backend::Backend& backend() = 0;
  virtual std::vector<apply::Alarm> alarms() const = 0;  ///< by member, then type

 private:
  friend class Inspect;
  virtual mvcc::Store& store() = 0;
  virtual void CheckReplication() {}
};

}  // namespace kvorum::member
