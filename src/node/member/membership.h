#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "store/cluster/cluster.h"

namespace kvorum::member {

/// Gets the members as of the change.
using MembersDone = absl::AnyInvocable<void(absl::StatusOr<std::vector<cluster::Member>>)>;
enum class DowngradeAction : uint8_t { kValidate, kEnable, kCancel };

/// Changes of the cluster (docs/internals/etcd/v3-api.md, "Members"). See Member for threads. A deadline
/// counts up to MemberOptions::request_timeout() from now. Errors: those of docs/internals/etcd/v3-errors.md,
/// "Internal texts", and those of Writes.
class Membership {
 public:
  virtual ~Membership() = default;

  // The checks with which Add and Remove refuse a change that would endanger the quorum.
  virtual absl::Status CheckAdd(const cluster::Member& member) const = 0;
  virtual absl::Status CheckRemove(MemberId id) const = 0;
  /// `member` needs peer URLs and a role. The ID is derived from the URLs and the time, so the caller must
  /// find the new member in the result by URL.
  virtual void Add(cluster::Member member, MonotonicTime deadline, MembersDone done) = 0;
  /// With autopilot, first promotes a standby, if there is one.
  virtual void Remove(MemberId id, MonotonicTime deadline, MembersDone done) = 0;
  virtual void Update(MemberId id, std::vector<std::string> peer_urls, MonotonicTime deadline,
                      MembersDone done) = 0;
  /// The leader decides whether the learner has caught up. Followers forward the request.
  virtual void Promote(MemberId id, MonotonicTime deadline, MembersDone done) = 0;
  /// On the leader: checks whether the learner could be promoted now.
  virtual void CheckPromotion(MemberId id, absl::AnyInvocable<void(absl::Status)> done) = 0;
  /// Proposes the leader's own change, without safety checks. Fails if the membership has changed since the
  /// applied index `decided_at`. kAddLearnerNode also demotes, and kAddNode promotes.
  virtual void ChangeAsLeader(raft::ConfChangeType type, cluster::Member member, uint64_t decided_at,
                              MembersDone done) = 0;
  /// Calls `done` when `to` leads. Errors: "etcdserver: not leader", "etcdserver: bad leader transferee" and
  /// timeouts.
  virtual void MoveLeader(MemberId to, MonotonicTime deadline,
                          absl::AnyInvocable<void(absl::Status)> done) = 0;
  /// Transfers leadership to `to`, and waits for neither the disk nor the apply thread.
  virtual void StepDownFor(MemberId to) = 0;
  /// See raft::RawNode::Resign.
  virtual void Resign() = 0;
  /// `done` gets the cluster's version.
  virtual void ChangeDowngrade(DowngradeAction action, std::string target_version, MonotonicTime deadline,
                               absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) = 0;
};

}  // namespace kvorum::member
