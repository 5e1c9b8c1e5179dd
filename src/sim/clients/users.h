#pragma once

#include <map>
#include <string>

#include "auth/store.h"
#include "member/member.h"
#include "sim/client.h"
#include "sim/history.h"
#include "sim/node.h"
#include "sim/scheduler.h"

namespace kvorum::sim {

/// The user that client `number` is, while users are part of a run.
std::string UserOf(uint64_t number);

/// Who `user` is to a member that he has just shown his token; nobody while authentication is off there.
auth::Identity IdentityAt(const member::Member& member, const std::string& user);

/// The administrator of a run's users: makes them, and then changes what they may do, switches authentication
/// off and on, and deletes them, while they work. He believes no answer, and asks again for what is missing.
class UserAdmin {
 public:
  UserAdmin(Scheduler* scheduler, Client::Nodes nodes, History* history)
      : scheduler_(*scheduler), nodes_(std::move(nodes)), history_(*history) {}

  void Start() { Again(); }
  void Stop() { stopped_ = true; }

  /// A member applied the entry at `index`: notes what its users may do from there on.
  void Look(member::Member& member, uint64_t index);
  /// Writes into the history what was noted.
  void Conclude();
  const Violations& violations() const { return violations_; }

 private:
  void Again();
  void Work();
  void SetUp(member::Member& member);
  void Change(member::Member& member);
  void Ask(member::Member& member, apply::RequestKind kind, const google::protobuf::MessageLite& request);
  void AddUser(member::Member& member, const std::string& name);
  void Permit(member::Member& member, const std::string& role);

  Scheduler& scheduler_;
  const Client::Nodes nodes_;
  History& history_;
  bool stopped_ = false;
  std::map<uint64_t, RightsAt> rights_;   // by index
  std::map<MemberId, uint64_t> seen_at_;  // the state of its users when a member was looked at last
  Violations violations_;
};

}  // namespace kvorum::sim
