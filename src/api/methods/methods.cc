#include "api/methods/methods.h"

#include "absl/container/flat_hash_map.h"
#include "api/methods/effects.h"
#include "base/check.h"
#include "proto/console.pb.h"
#include "proto/history.pb.h"

namespace kvorum::api_methods {
namespace {

using enum Audience;
using enum Confirmation;
using enum Effect;
using enum KeyPosition;
using enum Namespacing;

constexpr AccessRule kOpen = {kAnybody, kNone};
constexpr AccessRule kByKey = {kByRequest, kNone};
constexpr AccessRule kByHandler = {kByRequest, kAlways};
constexpr AccessRule kLeaseUser = {kUsers, kIfAuthEnabled};
constexpr AccessRule kUserLocally = {kUsers, kNone};
constexpr AccessRule kRoot = {kAdministrators, kAlways};
constexpr AccessRule kRootLocally = {kAdministrators, kNone};

/// Confirms a read, unless the request sets `serializable`.
template <typename Request>
constexpr AccessRule Confirmed(Audience audience) {
  return {audience, kAlways, Request::kSerializableFieldNumber};
}

// The columns: name, access rule, effect, treatment under --namespace, JSON routes, other traits.
// clang-format off
constexpr Method kMethods[] = {
    {"/etcdserverpb.KV/Range", kByKey, kRead, kServed, {"kv/range"},
     {.key = kFirstField, .runs_on_learner = true, .duration_label = "Range"}},
    {"/etcdserverpb.KV/RangeStream", kByKey, kRead, kTranslated, {}, {.key = kFirstField}},
    {"/etcdserverpb.KV/Put", kByKey, kWrite, kServed, {"kv/put"},
     {.key = kFirstField, .duration_label = "Put"}},
    {"/etcdserverpb.KV/DeleteRange", kByKey, kWrite, kServed, {"kv/deleterange"},
     {.key = kFirstField, .duration_label = "DeleteRange"}},
    {"/etcdserverpb.KV/Txn", kByKey, kWrite, kServed, {"kv/txn"},
     {.key = kTransaction, .only_reads = &TxnOnlyReads, .duration_label = "Txn"}},
    {"/etcdserverpb.KV/Compact", kRoot, kWrite, kServed, {"kv/compaction"}, {.duration_label = "Compaction"}},

    {"/etcdserverpb.Watch/Watch", kByKey, kRead, kServed, {"watch"}},

    {"/etcdserverpb.Lease/LeaseGrant", kLeaseUser, kWrite, kServed, {"lease/grant"},
     {.duration_label = "LeaseGrant"}},
    {"/etcdserverpb.Lease/LeaseRevoke", kLeaseUser, kWrite, kServed, {"lease/revoke", "kv/lease/revoke"},
     {.invalidates_cache = true, .duration_label = "LeaseRevoke"}},
    {"/etcdserverpb.Lease/LeaseKeepAlive", kByKey, kRenewal, kServed, {"lease/keepalive"},
     {.is_exempt_from_overload = true}},
    {"/etcdserverpb.Lease/LeaseTimeToLive", kLeaseUser, kRead, kServed,
     {"lease/timetolive", "kv/lease/timetolive"}},
    {"/etcdserverpb.Lease/LeaseLeases", kLeaseUser, kRead, kServed, {"lease/leases", "kv/lease/leases"}},

    {"/etcdserverpb.Cluster/MemberAdd", kRootLocally, kWrite, kRelayed, {"cluster/member/add"}},
    {"/etcdserverpb.Cluster/MemberRemove", kRootLocally, kWrite, kRelayed, {"cluster/member/remove"}},
    {"/etcdserverpb.Cluster/MemberUpdate", kRoot, kWrite, kRelayed, {"cluster/member/update"}},
    {"/etcdserverpb.Cluster/MemberList", {kUsersAndOlderClients, kNone}, kRead, kRelayed,
     {"cluster/member/list"}, {.runs_while_outvoted = true}},
    {"/etcdserverpb.Cluster/MemberPromote", kRoot, kWrite, kRelayed, {"cluster/member/promote"}},

    {"/etcdserverpb.Maintenance/Alarm", {kUsers, kAlways}, kWrite, kRelayed, {"maintenance/alarm"},
     {.only_reads = &AlarmOnlyReads, .duration_label = "Alarm"}},
    {"/etcdserverpb.Maintenance/Status", kUserLocally, kRead, kRelayed, {"maintenance/status"},
     {.is_exempt_from_overload = true, .runs_on_learner = true, .runs_while_outvoted = true}},
    {"/etcdserverpb.Maintenance/Defragment", kRootLocally, kWrite, kRelayed, {"maintenance/defragment"},
     {.runs_on_shadow = true}},
    {"/etcdserverpb.Maintenance/Hash", kRootLocally, kRead, kRelayed, {"maintenance/hash"}},
    {"/etcdserverpb.Maintenance/HashKV", kRootLocally, kRead, kRelayed, {"maintenance/hashkv"}},
    {"/etcdserverpb.Maintenance/Snapshot", kRootLocally, kRead, kRefused, {"maintenance/snapshot"},
     {.runs_on_learner = true}},
    {"/etcdserverpb.Maintenance/MoveLeader", kRoot, kWrite, kRelayed, {"maintenance/transfer-leadership"}},
    {"/etcdserverpb.Maintenance/Downgrade", kRoot, kWrite, kRelayed, {"maintenance/downgrade"},
     {.only_reads = &DowngradeOnlyReads}},

    {"/etcdserverpb.Auth/AuthEnable", kRoot, kWrite, kRelayed, {"auth/enable"}},
    {"/etcdserverpb.Auth/AuthDisable", kRoot, kWrite, kRelayed, {"auth/disable"}},
    {"/etcdserverpb.Auth/AuthStatus", kByHandler, kRead, kRelayed, {"auth/status"},
     {.duration_label = "AuthStatus"}},
    {"/etcdserverpb.Auth/Authenticate", {kAnybody, kAlways}, kLogin, kRelayed, {"auth/authenticate"}},
    {"/etcdserverpb.Auth/UserAdd", kRoot, kWrite, kRelayed, {"auth/user/add"}},
    {"/etcdserverpb.Auth/UserGet", kByHandler, kRead, kRelayed, {"auth/user/get"}},
    {"/etcdserverpb.Auth/UserList", kRoot, kRead, kRelayed, {"auth/user/list"}},
    {"/etcdserverpb.Auth/UserDelete", kRoot, kWrite, kRelayed, {"auth/user/delete"}},
    {"/etcdserverpb.Auth/UserChangePassword", kRoot, kWrite, kRelayed, {"auth/user/changepw"}},
    {"/etcdserverpb.Auth/UserGrantRole", kRoot, kWrite, kRelayed, {"auth/user/grant"}},
    {"/etcdserverpb.Auth/UserRevokeRole", kRoot, kWrite, kRelayed, {"auth/user/revoke"}},
    {"/etcdserverpb.Auth/RoleAdd", kRoot, kWrite, kRelayed, {"auth/role/add"}},
    {"/etcdserverpb.Auth/RoleGet", kByHandler, kRead, kRelayed, {"auth/role/get"}},
    {"/etcdserverpb.Auth/RoleList", kRoot, kRead, kRelayed, {"auth/role/list"}},
    {"/etcdserverpb.Auth/RoleDelete", kRoot, kWrite, kRelayed, {"auth/role/delete"}},
    {"/etcdserverpb.Auth/RoleGrantPermission", kRoot, kWrite, kRelayed, {"auth/role/grant"}},
    {"/etcdserverpb.Auth/RoleRevokePermission", kRoot, kWrite, kRelayed, {"auth/role/revoke"}},

    {"/v3lockpb.Lock/Lock", kByKey, kWrite, kTranslated, {"lock/lock"},
     {.key = kFirstField, .may_take_long = true, .invalidates_cache = true}},
    {"/v3lockpb.Lock/Unlock", kByKey, kWrite, kTranslated, {"lock/unlock"},
     {.key = kFirstField, .invalidates_cache = true}},

    {"/v3electionpb.Election/Campaign", kByKey, kWrite, kTranslated, {"election/campaign"},
     {.key = kFirstField, .may_take_long = true, .invalidates_cache = true}},
    {"/v3electionpb.Election/Proclaim", kByKey, kWrite, kTranslated, {"election/proclaim"},
     {.invalidates_cache = true}},
    {"/v3electionpb.Election/Leader", kByKey, kRead, kTranslated, {"election/leader"}, {.key = kFirstField}},
    {"/v3electionpb.Election/Observe", kByKey, kRead, kTranslated, {"election/observe"},
     {.may_take_long = true}},
    {"/v3electionpb.Election/Resign", kByKey, kWrite, kTranslated, {"election/resign"},
     {.invalidates_cache = true}},

    {"/kvorumpb.History/Changes", kByKey, kRead, kTranslated, {"history/changes"}},
    {"/kvorumpb.History/At", Confirmed<kvorumpb::AtRequest>(kUsers), kRead, kRelayed, {"history/at"}},
    {"/kvorumpb.History/Hold", kByHandler, kRenewal, kTranslated, {"history/hold"}},
    {"/kvorumpb.History/Log", Confirmed<kvorumpb::LogRequest>(kByRequest), kRead, kRefused, {"history/log"},
     {.runs_on_learner = true}},
    {"/kvorumpb.History/Deletions", Confirmed<kvorumpb::DeletionsRequest>(kByRequest), kRead, kRefused,
     {"history/deletions"}, {.runs_on_learner = true}},
    {"/kvorumpb.History/PlanUndo", Confirmed<kvorumpb::PlanUndoRequest>(kByRequest), kRead, kRefused,
     {"history/planundo"}, {.runs_on_learner = true}},
    {"/kvorumpb.History/Archive", kRoot, kRead, kRefused, {}, {.may_take_long = true}},

    {"/kvorumpb.Console/Session", Confirmed<kvorumpb::SessionRequest>(kAnybody), kRead, kRelayed,
     {"console/session"}, {.runs_on_learner = true, .runs_while_outvoted = true}},
    {"/kvorumpb.Console/Logout", kUserLocally, kLogin, kRelayed, {"console/logout"},
     {.runs_on_learner = true}},
    {"/kvorumpb.Console/Level", Confirmed<kvorumpb::LevelRequest>(kByRequest), kRead, kRefused,
     {"console/level"}, {.runs_on_learner = true}},
    {"/kvorumpb.Console/Search", Confirmed<kvorumpb::SearchRequest>(kByRequest), kRead, kRefused,
     {"console/search"}, {.runs_on_learner = true, .may_take_long = true}},
    {"/kvorumpb.Console/Usage", Confirmed<kvorumpb::UsageRequest>(kByRequest), kRead, kRefused,
     {"console/usage"}, {.runs_on_learner = true}},
    {"/kvorumpb.Console/Recent", Confirmed<kvorumpb::RecentRequest>(kByRequest), kRead, kRefused,
     {"console/recent"}, {.runs_on_learner = true}},
    {"/kvorumpb.Console/Watchers", kRootLocally, kRead, kRefused, {"console/watchers"},
     {.runs_on_learner = true}},
    {"/kvorumpb.Console/Clients", kRootLocally, kRead, kRefused, {"console/clients"},
     {.is_exempt_from_overload = true, .runs_on_learner = true}},
    {"/kvorumpb.Console/Members", kUserLocally, kRead, kRelayed, {"console/members"},
     {.runs_on_learner = true, .runs_while_outvoted = true}},
    {"/kvorumpb.Console/Pause", kRoot, kWrite, kRelayed, {"console/pause"}, {.runs_on_learner = true}},
    {"/kvorumpb.Console/Settings", kRoot, kWrite, kRelayed, {"console/settings"},
     {.only_reads = &SettingsOnlyReads, .runs_on_learner = true}},
    {"/kvorumpb.Console/Quotas", kRoot, kWrite, kRefused, {"console/quotas"},
     {.only_reads = &QuotasOnlyReads, .runs_on_learner = true, .may_take_long = true}},

    {"/kvorumpb.Shadow/Evidence", kUserLocally, kRead, kRelayed, {"shadow/evidence"}},

    {"/grpc.health.v1.Health/Check", kOpen, kRead, kServed, {},
     {.is_exempt_from_overload = true, .runs_while_outvoted = true}},
    {"/grpc.health.v1.Health/List", kOpen, kRead, kServed, {}, {.runs_while_outvoted = true}},
    {"/grpc.health.v1.Health/Watch", kOpen, kRead, kServed, {}, {.runs_while_outvoted = true}},

    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", kOpen, kRead, kRelayed},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", kOpen, kRead, kRelayed},
};
// clang-format on

using MethodsByName = absl::flat_hash_map<std::string_view, const Method*>;

const MethodsByName* IndexMethods() {
  auto* const index = new MethodsByName;
  for (const Method& method : kMethods) {
    const bool is_new = index->emplace(method.name, &method).second;
    KVORUM_CHECK(is_new, "{} has two rows", method.name);
  }
  return index;
}

}  // namespace

std::span<const Method> AllMethods() { return kMethods; }

const Method* FindMethod(std::string_view name) {
  static const MethodsByName* const index = IndexMethods();
  const auto found = index->find(name);
  return found == index->end() ? nullptr : found->second;
}

}  // namespace kvorum::api_methods
