#include "sim/clients/users.h"

#include <iterator>
#include <tuple>

#include "fmt/format.h"

namespace kvorum::sim {
namespace {

using apply::RequestKind;
using authpb::Permission;

constexpr Instant kMillisecond = 1'000'000;
constexpr uint64_t kUsers = 3;
/// One in this many changes disables authentication.
constexpr uint64_t kOffOneIn = 20;

/// Ranges that cover all or some of the workload's keys.
constexpr std::pair<const char*, const char*> kRanges[] = {{"d", "e"},  {"k", "l"},   {"t", "u"},
                                                           {"k", "k3"}, {"k2", "k9"}, {"a", "z"}};

bool operator==(const RightsAt::Grant& a, const RightsAt::Grant& b) {
  return std::tie(a.read, a.write, a.key, a.range_end) == std::tie(b.read, b.write, b.key, b.range_end);
}

bool Same(const RightsAt& a, const RightsAt& b) {
  return a.revision == b.revision && a.enabled == b.enabled && a.roots == b.roots &&
         std::equal(a.users.begin(), a.users.end(), b.users.begin(), b.users.end(),
                    [](const auto& x, const auto& y) {
                      return x.first == y.first &&
                             std::equal(x.second.begin(), x.second.end(), y.second.begin(), y.second.end(),
                                        [](const auto& g, const auto& h) { return g == h; });
                    });
}

}  // namespace

std::string UserOf(uint64_t number) { return fmt::format("u{}", number % kUsers); }

auth::Identity IdentityAt(const member::Member& member, const std::string& user) {
  const auth::Store& users = member.auth();
  return users.enabled() ? auth::Identity{.user = user, .revision = users.revision()} : auth::Identity();
}

void UserAdmin::Look(member::Member& member, uint64_t index) {
  const auth::Store& users = member.auth();
  uint64_t& seen = seen_at_[member.id()];
  if (seen == users.state()) return;
  seen = users.state();
  RightsAt rights{.index = index,
                  .revision = member.current_revision(),
                  .enabled = users.enabled(),
                  .users = {},
                  .roots = {}};
  for (const std::string& name : users.UserNames()) {
    const auth::User user = *users.FindUser(name);
    for (const std::string& role_name : user.roles) {
      if (role_name == auth::kRoot) rights.roots.insert(name);
      const std::shared_ptr<const auth::Role> role = users.FindRole(role_name);
      if (!role) continue;
      for (const auth::Permission& permission : role->permissions) {
        const bool both = permission.type == auth::Permission::kReadWrite;
        rights.users[name].push_back({.read = both || permission.type == auth::Permission::kRead,
                                      .write = both || permission.type == auth::Permission::kWrite,
                                      .key = permission.key,
                                      .range_end = permission.range_end});
      }
    }
  }
  const auto [known, is_new] = rights_.try_emplace(index, rights);
  if (!is_new && !Same(known->second, rights)) {
    violations_.push_back(
        fmt::format("{:x} has other users than others had at entry {}", member.id().value(), index));
  }
}

void UserAdmin::Conclude() {
  for (auto& [index, rights] : rights_) history_.rights.push_back(std::move(rights));
  rights_.clear();
}

void UserAdmin::ScheduleNext() {
  if (stopped_) return;
  scheduler_.After(scheduler_.Between(20 * kMillisecond, 600 * kMillisecond), [this] { Work(); });
}

void UserAdmin::Work() {
  const std::vector<Node*>& nodes = nodes_();
  Node* const node = nodes[scheduler_.chance().Below(nodes.size())];
  if (!stopped_ && node->ready()) {
    member::Member& member = *node->member();
    member.auth().enabled() ? Change(member) : SetUp(member);
  }
  ScheduleNext();
}

void UserAdmin::Propose(member::Member& member, RequestKind kind,
                        const google::protobuf::MessageLite& request) {
  member.writes().Propose({kind, request.SerializeAsString()}, IdentityAt(member, std::string(auth::kRoot)),
                          MonotonicTime::max(), [](const apply::Result&) {});
}

void UserAdmin::AddUser(member::Member& member, const std::string& name) {
  etcdserverpb::AuthUserAddRequest user;
  user.set_name(name);
  user.mutable_options()->set_no_password(true);
  Propose(member, RequestKind::kAuthUserAdd, user);
  etcdserverpb::AuthRoleAddRequest role;
  role.set_name(name);
  Propose(member, RequestKind::kAuthRoleAdd, role);
  etcdserverpb::AuthUserGrantRoleRequest grant;
  grant.set_user(name);
  grant.set_role(name);
  Propose(member, RequestKind::kAuthUserGrantRole, grant);
}

void UserAdmin::Permit(member::Member& member, const std::string& role) {
  Random& chance = scheduler_.chance();
  const auto& [key, end] = kRanges[chance.Below(std::size(kRanges))];
  etcdserverpb::AuthRoleGrantPermissionRequest request;
  request.set_name(role);
  request.mutable_perm()->set_key(key);
  request.mutable_perm()->set_range_end(end);
  request.mutable_perm()->set_permtype(static_cast<Permission::Type>(chance.Below(3)));
  Propose(member, RequestKind::kAuthRoleGrantPermission, request);
}

void UserAdmin::SetUp(member::Member& member) {
  AddUser(member, std::string(auth::kRoot));
  for (uint64_t i = 0; i < kUsers; ++i) {
    AddUser(member, UserOf(i));
    Permit(member, UserOf(i));
  }
  Propose(member, RequestKind::kAuthEnable, etcdserverpb::AuthEnableRequest());
}

void UserAdmin::Change(member::Member& member) {
  Random& chance = scheduler_.chance();
  const std::string user = UserOf(chance.Below(kUsers));
  if (chance.OneIn(1, kOffOneIn)) {
    return Propose(member, RequestKind::kAuthDisable, etcdserverpb::AuthDisableRequest());
  }
  switch (chance.Below(6)) {
    case 0: {
      etcdserverpb::AuthUserDeleteRequest request;
      request.set_name(user);
      return Propose(member, RequestKind::kAuthUserDelete, request);
    }
    case 1:
      return AddUser(member, user);
    case 2:
    case 3: {
      const auto& [key, end] = kRanges[chance.Below(std::size(kRanges))];
      etcdserverpb::AuthRoleRevokePermissionRequest request;
      request.set_role(user);
      request.set_key(key);
      request.set_range_end(end);
      return Propose(member, RequestKind::kAuthRoleRevokePermission, request);
    }
    default:
      return Permit(member, user);
  }
}

}  // namespace kvorum::sim
