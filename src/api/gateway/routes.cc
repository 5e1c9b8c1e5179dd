#include "api/gateway/routes.h"

#include <string>

#include "absl/container/flat_hash_map.h"
#include "base/check.h"
#include "proto/console.pb.h"
#include "proto/history.pb.h"
#include "proto/rpc.pb.h"
#include "proto/v3election.pb.h"
#include "proto/v3lock.pb.h"

namespace kvorum::api_gateway {
namespace {

struct Entry {
  std::string_view path;
  std::string_view method;
};

constexpr Entry kEntries[] = {
    {"/v3/kv/range", "/etcdserverpb.KV/Range"},
    {"/v3/kv/put", "/etcdserverpb.KV/Put"},
    {"/v3/kv/deleterange", "/etcdserverpb.KV/DeleteRange"},
    {"/v3/kv/txn", "/etcdserverpb.KV/Txn"},
    {"/v3/kv/compaction", "/etcdserverpb.KV/Compact"},
    {"/v3/watch", "/etcdserverpb.Watch/Watch"},
    {"/v3/lease/grant", "/etcdserverpb.Lease/LeaseGrant"},
    {"/v3/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    {"/v3/kv/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    {"/v3/lease/keepalive", "/etcdserverpb.Lease/LeaseKeepAlive"},
    {"/v3/lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive"},
    {"/v3/kv/lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive"},
    {"/v3/lease/leases", "/etcdserverpb.Lease/LeaseLeases"},
    {"/v3/kv/lease/leases", "/etcdserverpb.Lease/LeaseLeases"},
    {"/v3/cluster/member/add", "/etcdserverpb.Cluster/MemberAdd"},
    {"/v3/cluster/member/remove", "/etcdserverpb.Cluster/MemberRemove"},
    {"/v3/cluster/member/update", "/etcdserverpb.Cluster/MemberUpdate"},
    {"/v3/cluster/member/list", "/etcdserverpb.Cluster/MemberList"},
    {"/v3/cluster/member/promote", "/etcdserverpb.Cluster/MemberPromote"},
    {"/v3/maintenance/alarm", "/etcdserverpb.Maintenance/Alarm"},
    {"/v3/maintenance/status", "/etcdserverpb.Maintenance/Status"},
    {"/v3/maintenance/defragment", "/etcdserverpb.Maintenance/Defragment"},
    {"/v3/maintenance/hash", "/etcdserverpb.Maintenance/Hash"},
    {"/v3/maintenance/hashkv", "/etcdserverpb.Maintenance/HashKV"},
    {"/v3/maintenance/snapshot", "/etcdserverpb.Maintenance/Snapshot"},
    {"/v3/maintenance/transfer-leadership", "/etcdserverpb.Maintenance/MoveLeader"},
    {"/v3/maintenance/downgrade", "/etcdserverpb.Maintenance/Downgrade"},
    {"/v3/auth/enable", "/etcdserverpb.Auth/AuthEnable"},
    {"/v3/auth/disable", "/etcdserverpb.Auth/AuthDisable"},
    {"/v3/auth/status", "/etcdserverpb.Auth/AuthStatus"},
    {"/v3/auth/authenticate", "/etcdserverpb.Auth/Authenticate"},
    {"/v3/auth/user/add", "/etcdserverpb.Auth/UserAdd"},
    {"/v3/auth/user/get", "/etcdserverpb.Auth/UserGet"},
    {"/v3/auth/user/list", "/etcdserverpb.Auth/UserList"},
    {"/v3/auth/user/delete", "/etcdserverpb.Auth/UserDelete"},
    {"/v3/auth/user/changepw", "/etcdserverpb.Auth/UserChangePassword"},
    {"/v3/auth/user/grant", "/etcdserverpb.Auth/UserGrantRole"},
    {"/v3/auth/user/revoke", "/etcdserverpb.Auth/UserRevokeRole"},
    {"/v3/auth/role/add", "/etcdserverpb.Auth/RoleAdd"},
    {"/v3/auth/role/get", "/etcdserverpb.Auth/RoleGet"},
    {"/v3/auth/role/list", "/etcdserverpb.Auth/RoleList"},
    {"/v3/auth/role/delete", "/etcdserverpb.Auth/RoleDelete"},
    {"/v3/auth/role/grant", "/etcdserverpb.Auth/RoleGrantPermission"},
    {"/v3/auth/role/revoke", "/etcdserverpb.Auth/RoleRevokePermission"},
    {"/v3/history/changes", "/kvorumpb.History/Changes"},
    {"/v3/history/at", "/kvorumpb.History/At"},
    {"/v3/history/hold", "/kvorumpb.History/Hold"},
    {"/v3/console/session", "/kvorumpb.Console/Session"},
    {"/v3/console/level", "/kvorumpb.Console/Level"},
    {"/v3/console/search", "/kvorumpb.Console/Search"},
    {"/v3/console/usage", "/kvorumpb.Console/Usage"},
    {"/v3/console/recent", "/kvorumpb.Console/Recent"},
    {"/v3/console/watchers", "/kvorumpb.Console/Watchers"},
    {"/v3/console/clients", "/kvorumpb.Console/Clients"},
    {"/v3/console/members", "/kvorumpb.Console/Members"},
    {"/v3/console/pause", "/kvorumpb.Console/Pause"},
    {"/v3/console/settings", "/kvorumpb.Console/Settings"},
    {"/v3/lock/lock", "/v3lockpb.Lock/Lock"},
    {"/v3/lock/unlock", "/v3lockpb.Lock/Unlock"},
    {"/v3/election/campaign", "/v3electionpb.Election/Campaign"},
    {"/v3/election/proclaim", "/v3electionpb.Election/Proclaim"},
    {"/v3/election/leader", "/v3electionpb.Election/Leader"},
    {"/v3/election/observe", "/v3electionpb.Election/Observe"},
    {"/v3/election/resign", "/v3electionpb.Election/Resign"},
};

using Table = absl::flat_hash_map<std::string_view, Route>;

Table* MakeTable() {
  // Linked in and known to the pool.
  (void)etcdserverpb::RangeRequest::descriptor();
  (void)v3lockpb::LockRequest::descriptor();
  (void)v3electionpb::LeaderRequest::descriptor();
  (void)kvorumpb::AtRequest::descriptor();
  (void)kvorumpb::SessionRequest::descriptor();
  auto* table = new Table;
  for (const Entry& entry : kEntries) {
    std::string name(entry.method.substr(1));
    name[name.find('/')] = '.';
    const auto* method = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
    KVORUM_CHECK(method != nullptr, "{}", name);
    table->emplace(entry.path, Route{.path = entry.path,
                                     .method = entry.method,
                                     .request = method->input_type(),
                                     .response = method->output_type(),
                                     .client_streams = method->client_streaming(),
                                     .server_streams = method->server_streaming()});
  }
  return table;
}

}  // namespace

const Route* FindRoute(std::string_view path) {
  static const Table* const table = MakeTable();
  const auto found = table->find(path);
  return found == table->end() ? nullptr : &found->second;
}

std::vector<std::string> RoutePaths() {
  std::vector<std::string> paths;
  for (const Entry& entry : kEntries) paths.emplace_back(entry.path);
  return paths;
}

bool MayTakeLong(std::string_view path) {
  return path.starts_with("/v3") &&
         (path.ends_with("/lock/lock") || path.ends_with("/election/campaign") ||
          path.ends_with("/election/observe") || path.ends_with("/console/search"));
}

}  // namespace kvorum::api_gateway
