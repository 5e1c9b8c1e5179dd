#pragma once

#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/log.h"
#include "consensus/raft/storage.h"
#include "consensus/raft/types.h"
#include "store/apply/refused_learners.h"
#include "store/cluster/cluster.h"
#include "store/v2store/store.h"

namespace kvorum::apply {

/// What a request of the v2 API says of the membership, where it is one of those by which members tell it: a
/// PUT without conditions (docs/internals/etcd/v2-replication.md, "What each request does" and "Membership
/// and version").
struct V2MembershipPut {
  std::optional<MemberId> attributes_of;  ///< null: the cluster's version
};
std::optional<V2MembershipPut> MembershipPutOf(const v2store::RequestView& request);

/// In the snapshot of a restore while the capability cluster::kRaiseByTerm is enabled.
inline constexpr std::string_view kV2RaisePath = "/0/raise_by_term";

/// For cluster::Cluster::lacks_v2_keys.
inline constexpr std::string_view kLacksV2Keys =
    "this member lacks the cluster's v2 keys, because its data came from etcd 3.6 or later, and so refuses "
    "v2 "
    "requests. To get the keys, replace this member while a member that has them leads. If no member has "
    "them, "
    "restore the cluster from a snapshot";

/// The v2 store as the log makes it: clients' keys, and beside them the membership and the cluster's version,
/// kept as etcd 3.4 keeps them, so that the store's index is the same on every member of a cluster of both
/// (docs/internals/etcd/v2-replication.md, "Membership and version"). It is in memory alone: a start takes it
/// from the newest snapshot and follows the log from there, also where the database has the entries already.
///
/// Lives on the apply executor, but for the store itself; not thread-safe.
class V2Tree {
 public:
  /// `refused_learners` is borrowed, and may be null.
  V2Tree(v2store::Store* store, MemberId local, ClusterId id, size_t max_learners,
         RefusedLearners* refused_learners = nullptr);

  /// Puts what the snapshot's data says in the place of everything, and gives the membership that it says.
  /// Null where it says none that can be read: then the membership is that of `otherwise`, and there are no
  /// keys. REQUIRES: a snapshot
  std::optional<cluster::Roster> Recover(const raft::Snapshot& snapshot, const cluster::Cluster& otherwise,
                                         Logger& logger);
  /// Follows the entries behind the snapshot of `log`, up to `to`.
  absl::Status Replay(const raft::Storage& log, raft::Index to);

  /// The v2 store's part of State::RaiseIfDue.
  void RaiseIfDue(raft::Term term);
  /// What `entry` does to the store. Nothing where it cannot be decoded, or is a change of the membership
  /// that is refused.
  void Follow(const raft::Entry& entry);
  /// The same for a request of the v2 API. Nothing is replied to a MembershipPutOf: a null event.
  v2store::Result Apply(const v2store::RequestView& request);

  v2store::Store& store() const { return store_; }
  /// Whether the entries that this tree has followed include a v2 request that is not about the membership.
  bool has_key_requests() const { return has_key_requests_; }

 private:
  void FollowNormal(const raft::Entry& entry);
  void Change(const raft::ConfChange& change);
  void ChangeSeveral(const raft::ConfChangeV2& change);
  /// Whether the core can make the change; it is made then.
  bool SwitchTo(const raft::ConfChangeV2& change);
  void Add(MemberId id);
  void Update(MemberId id);
  void Remove(MemberId id);
  void SetAttributes(MemberId id, const cluster::Member& attributes);
  void SetVersion(std::string_view version);

  v2store::Store& store_;
  const MemberId local_;
  const ClusterId id_;
  const size_t max_learners_;
  RefusedLearners* const refused_learners_;
  /// The membership that the store shows, which a change is judged by: that of the database may be ahead.
  std::unique_ptr<cluster::Cluster> members_;
  raft::ConfState conf_state_;
  bool has_key_requests_ = false;
};

}  // namespace kvorum::apply
