#pragma once

#include <map>
#include <string>

#include "node/member/member.h"
#include "sim/check/history.h"
#include "sim/client.h"
#include "sim/node.h"
#include "sim/scheduler.h"
#include "store/auth/store.h"

namespace kvorum::sim {

/// The user name of client `number`, in runs with authentication.
std::string UserOf(uint64_t number);

/// The identity of `user` after authenticating at `member`. Empty while authentication is off.
auth::Identity IdentityAt(const member::Member& member, const std::string& user);

/// Creates a run's users. Then changes permissions, deletes users and toggles authentication while the
/// clients work. Ignores responses, and repeats the setup whenever authentication is off.
class UserAdmin {
 public:
  UserAdmin(Scheduler* scheduler, Client::Nodes nodes, History* history)
      : scheduler_(*scheduler), nodes_(std::move(nodes)), history_(*history) {}

  void Start() { ScheduleNext(); }
  void Stop() { stopped_ = true; }

  /// Records the permissions after `member` has applied the entry at `index`.
  void Look(member::Member& member, uint64_t index);
  /// Moves the recorded permissions into the history.
  void Conclude();
  const Violations& violations() const { return violations_; }

 private:
  void ScheduleNext();
  void Work();
  void SetUp(member::Member& member);
  void Change(member::Member& member);
  void Propose(member::Member& member, apply::RequestKind kind, const google::protobuf::MessageLite& request);
  void AddUser(member::Member& member, const std::string& name);
  void Permit(member::Member& member, const std::string& role);

  Scheduler& scheduler_;
  const Client::Nodes nodes_;
  History& history_;
  bool stopped_ = false;
  std::map<uint64_t, RightsAt> rights_;   // by index
  std::map<MemberId, uint64_t> seen_at_;  // each member's auth::Store::state at the last Look
  Violations violations_;
};

}  // namespace kvorum::sim
