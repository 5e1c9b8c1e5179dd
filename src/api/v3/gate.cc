#include "api/v3/gate.h"

#include <charconv>
#include <optional>
#include <vector>

#include "base/status.h"
#include "proto/console.pb.h"
#include "proto/history.pb.h"
#include "store/auth/errors.h"

namespace kvorum::api_v3 {
namespace {

/// gRPC clients send the token as "token", and HTTP clients as "authorization".
std::optional<std::string_view> TokenOf(const grpc::CallInfo& info) {
  const std::string_view* token = info.Find("token");
  if (token == nullptr) token = info.Find("authorization");
  if (token == nullptr) return std::nullopt;
  constexpr std::string_view kBearer = "bearer ";
  const std::string_view scheme = token->substr(0, kBearer.size());
  const bool bearer = std::equal(scheme.begin(), scheme.end(), kBearer.begin(), kBearer.end(),
                                 [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a + 32 : a) == b; });
  return bearer ? token->substr(kBearer.size()) : *token;
}

}  // namespace

AccessRule AccessRuleOf(std::string_view method) {
  using enum Audience;
  using enum Confirmation;
  static constexpr std::pair<std::string_view, AccessRule> kListed[] = {
      {"/etcdserverpb.KV/Range", {kByRequest, kNone}},
      {"/etcdserverpb.KV/RangeStream", {kByRequest, kNone}},
      {"/etcdserverpb.KV/Put", {kByRequest, kNone}},
      {"/etcdserverpb.KV/DeleteRange", {kByRequest, kNone}},
      {"/etcdserverpb.KV/Txn", {kByRequest, kNone}},
      {"/etcdserverpb.Watch/Watch", {kByRequest, kNone}},
      {"/etcdserverpb.Lease/LeaseGrant", {kUsers, kIfAuthEnabled}},
      {"/etcdserverpb.Lease/LeaseRevoke", {kUsers, kIfAuthEnabled}},
      {"/etcdserverpb.Lease/LeaseKeepAlive", {kByRequest, kNone}},
      {"/etcdserverpb.Lease/LeaseTimeToLive", {kUsers, kIfAuthEnabled}},
      {"/etcdserverpb.Lease/LeaseLeases", {kUsers, kIfAuthEnabled}},
      {"/etcdserverpb.Cluster/MemberList", {kUsers, kNone}},
      {"/etcdserverpb.Cluster/MemberAdd", {kAdministrators, kNone}},
      {"/etcdserverpb.Cluster/MemberRemove", {kAdministrators, kNone}},
      {"/etcdserverpb.Maintenance/Alarm", {kUsers, kAlways}},
      {"/etcdserverpb.Maintenance/Status", {kUsers, kNone}},
      {"/etcdserverpb.Maintenance/Defragment", {kAdministrators, kNone}},
      {"/etcdserverpb.Maintenance/Hash", {kAdministrators, kNone}},
      {"/etcdserverpb.Maintenance/HashKV", {kAdministrators, kNone}},
      {"/etcdserverpb.Maintenance/Snapshot", {kAdministrators, kNone}},
      {"/etcdserverpb.Auth/Authenticate", {kAnybody, kAlways}},
      {"/etcdserverpb.Auth/AuthStatus", {kByRequest, kAlways}},
      {"/etcdserverpb.Auth/UserGet", {kByRequest, kAlways}},
      {"/etcdserverpb.Auth/RoleGet", {kByRequest, kAlways}},
      {"/kvorumpb.History/Changes", {kByRequest, kNone}},
      {"/kvorumpb.History/At", {kUsers, kAlways, kvorumpb::AtRequest::kSerializableFieldNumber}},
      {"/kvorumpb.History/Hold", {kByRequest, kAlways}},
      {"/kvorumpb.Console/Session", {kAnybody, kAlways, kvorumpb::SessionRequest::kSerializableFieldNumber}},
      {"/kvorumpb.Console/Level", {kByRequest, kAlways, kvorumpb::LevelRequest::kSerializableFieldNumber}},
      {"/kvorumpb.Console/Search", {kByRequest, kAlways, kvorumpb::SearchRequest::kSerializableFieldNumber}},
      {"/kvorumpb.Console/Usage", {kByRequest, kAlways, kvorumpb::UsageRequest::kSerializableFieldNumber}},
      {"/kvorumpb.Console/Recent", {kByRequest, kAlways, kvorumpb::RecentRequest::kSerializableFieldNumber}},
      {"/kvorumpb.Console/Watchers", {kAdministrators, kNone}},
      {"/kvorumpb.Console/Clients", {kAdministrators, kNone}},
      {"/kvorumpb.Console/Members", {kUsers, kNone}},
      {"/kvorumpb.Console/Pause", {kAdministrators, kAlways}},
      {"/kvorumpb.Console/Settings", {kAdministrators, kAlways}},
      {"/v3lockpb.Lock/Lock", {kByRequest, kNone}},
      {"/v3lockpb.Lock/Unlock", {kByRequest, kNone}},
      {"/v3electionpb.Election/Campaign", {kByRequest, kNone}},
      {"/v3electionpb.Election/Proclaim", {kByRequest, kNone}},
      {"/v3electionpb.Election/Leader", {kByRequest, kNone}},
      {"/v3electionpb.Election/Observe", {kByRequest, kNone}},
      {"/v3electionpb.Election/Resign", {kByRequest, kNone}},
  };
  for (const auto& [name, rule] : kListed) {
    if (name == method) return rule;
  }
  return {};
}

absl::StatusOr<auth::Identity> Gate::Identify(const grpc::CallInfo& info) const {
  const auth::Store& store = member_.auth();
  if (!store.enabled()) return auth::Identity();
  // Read the revision first, so that a concurrent change makes the identity stale.
  const uint64_t revision = store.revision();
  if (const std::optional<std::string_view> token = TokenOf(info)) {
    if (credentials_.jwt != nullptr) {
      std::optional<auth::Identity> identity = credentials_.jwt->Find(*token);
      if (!identity) return auth::InvalidTokenError();
      KVORUM_RETURN_IF_ERROR(store.CheckLogin(*identity));
      identity->by_token = true;
      return *std::move(identity);
    }
    std::optional<std::string> user;
    if (credentials_.simple_tokens) user = member_.tokens().Find(*token);
    if (!user) return auth::InvalidTokenError();
    return auth::Identity{.user = *std::move(user), .revision = revision, .by_token = true};
  }
  // An external gateway presents one certificate on behalf of all clients.
  if (!credentials_.certificates || info.request == nullptr || !info.request->secure ||
      info.Find("grpcgateway-accept") != nullptr) {
    return auth::Identity();
  }
  // As in etcd, a certificate without a common name is a login without any permission.
  return auth::Identity{.user = std::string(info.request->common_name), .revision = revision};
}

absl::Status Gate::Admit(const grpc::CallInfo& info, Audience audience) const {
  if (!closed() || audience == Audience::kAnybody || audience == Audience::kByRequest)
    return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const auth::Identity caller, Identify(info));
  if (audience == Audience::kAdministrators) return member_.auth().CheckAdmin(caller.user);
  return caller.revision == 0 ? auth::UserEmptyError() : absl::OkStatus();
}

bool Gate::IsAhead(const grpc::CallInfo& info) const {
  if (!closed() || !credentials_.simple_tokens || credentials_.jwt != nullptr) return false;
  const std::optional<std::string_view> token = TokenOf(info);
  if (!token) return false;
  const std::string_view number = token->substr(std::min(token->rfind('.'), token->size() - 1) + 1);
  uint64_t index = 0;
  const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), index);
  return error == std::errc() && end == number.data() + number.size() && index >= member_.applied_index() &&
         !member_.tokens().Find(*token);
}

absl::Status Gate::CheckLease(const grpc::CallInfo& info, auth::Access access, LeaseId lease) const {
  // A missing lease has no keys and passes, so that the handler can report the lease as gone.
  return CheckKeySet(info, access,
                     [&](std::string_view from) { return member_.lessor().FirstKey(lease, from); });
}

absl::Status Gate::CheckKeys(const grpc::CallInfo& info, auth::Access access,
                             std::span<const std::string> keys) const {
  // An etcd leader returns a lease's keys in any order.
  std::vector<std::string_view> sorted(keys.begin(), keys.end());
  std::ranges::sort(sorted);
  return CheckKeySet(info, access, [&sorted](std::string_view from) -> std::optional<std::string> {
    const auto key = std::ranges::lower_bound(sorted, from);
    return key == sorted.end() ? std::nullopt : std::optional(std::string(*key));
  });
}

absl::Status Gate::CheckKeySet(const grpc::CallInfo& info, auth::Access access,
                               auth::FirstKey first_key) const {
  if (!closed()) return absl::OkStatus();
  const auth::Store& store = member_.auth();
  KVORUM_ASSIGN_OR_RETURN(const auth::Identity caller, Identify(info));
  if (caller.revision == 0) return auth::UserEmptyError();
  if (store.CheckAdmin(caller.user).ok()) return absl::OkStatus();
  return store.CheckKeys(caller, access, first_key);
}

}  // namespace kvorum::api_v3
