#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "cluster/cluster.h"

namespace kvorum::member {

/// Gets the members as of the change.
using MembersDone = absl::AnyInvocable<void(absl::StatusOr<std::vector<cluster::Member>>)>;
enum class DowngradeAction : uint8_t { kValidate, kEnable, kCancel };

/// Changes of the cluster (docs/reference/v3-api.md, "Members"). See Member for threads. A deadline counts up
/// to MemberOptions::request_timeout() from now. Errors: those of docs/reference/v3-errors.md, "Internal
/// texts", and those of Writes.
class Membership {
 public:
  virtual ~Membership() = default;

  // What Add and Remove refuse at once, because it would risk the quorum.
  virtual absl::Status CheckAdd(const cluster::Member& member) const = 0;
  virtual absl::Status CheckRemove(MemberId id) const = 0;
  /// `member` has peer URLs and a role. Its id is made from the URLs and the time, so the caller finds it in
  /// the result by its URLs.
  virtual void Add(cluster::Member member, MonotonicTime deadline, MembersDone done) = 0;
  /// In a cluster that runs itself, a standby is promoted first, if there is one.
  virtual void Remove(MemberId id, MonotonicTime deadline, MembersDone done) = 0;
  virtual void Update(MemberId id, std::vector<std::string> peer_urls, MonotonicTime deadline,
                      MembersDone done) = 0;
  /// The leader decides whether the learner has caught up. Other members ask it.
  virtual void Promote(MemberId id, MonotonicTime deadline, MembersDone done) = 0;
  /// On the leader: whether it would promote the learner now.
  virtual void CheckPromotion(MemberId id, absl::AnyInvocable<void(absl::Status)> done) = 0;
  /// A leader's own decision, made from the membership at the applied index `decided_at`. It is not checked,
  /// and fails if it has been overtaken. kAddLearnerNode also demotes, and kAddNode promotes.
  virtual void ChangeAsLeader(raft::ConfChangeType type, cluster::Member member, uint64_t decided_at,
                              MembersDone done) = 0;
  /// Calls `done` when `to` leads. Errors: "etcdserver: not leader", "etcdserver: bad leader transferee" and
  /// timeouts.
  virtual void MoveLeader(MemberId to, MonotonicTime deadline,
                          absl::AnyInvocable<void(absl::Status)> done) = 0;
  /// Asks `to` to take over, and waits for neither the disk nor the apply thread.
  virtual void StepDownFor(MemberId to) = 0;
  /// See raft::RawNode::Resign.
  virtual void Resign() = 0;
  /// `done` gets the cluster's version.
  virtual void ChangeDowngrade(DowngradeAction action, std::string target_version, MonotonicTime deadline,
                               absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) = 0;
};

}  // namespace kvorum::member
