#include <openssl/rand.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "base/check.h"
#include "base/random.h"
#include "base/wire.h"
#include "node/member/old_password.h"
#include "node/member/old_token.h"
#include "proto/rpc.pb.h"
#include "store/auth/bcrypt.h"
#include "store/auth/errors.h"
#include "store/auth/root_passwords.h"

namespace kvorum::api_v3 {
namespace {

using apply::RequestKind;

/// bcrypt ignores further bytes, and Go's implementation rejects longer passwords.
constexpr size_t kMaxPasswordBytes = 72;
/// An etcd member crashes when storing a longer name, and again at each restart.
constexpr size_t kMaxNameBytes = 32768;

/// For hashes supplied by clients. Each step doubles the time of a login, which delays other logins.
constexpr int kMaxGivenCost = 16;
constexpr size_t kMaxPermissionsOfRole = 100'000;

absl::Status BusyError() {
  return absl::UnavailableError("etcdserver: too many passwords are being checked, try again");
}

absl::Status NameTooLongError() {
  return absl::InvalidArgumentError(
      fmt::format("etcdserver: a name can have {} bytes at most", kMaxNameBytes));
}

/// Returns a handler that parses the request and proposes the re-encoded message.
template <typename Request>
auto Proposes(RequestKind kind) {
  return [kind](Call call) {
    Request request;
    if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
    if constexpr (std::is_same_v<Request, etcdserverpb::AuthRoleAddRequest>) {
      if (request.name().size() > kMaxNameBytes) return call.FailWith(NameTooLongError());
    }
    Propose(std::move(call), kind, request.SerializeAsString());
  };
}

absl::Status CheckGivenHash(const std::string& encoded, int own_cost) {
  std::string hash;
  const std::optional<int> cost = absl::Base64Unescape(encoded, &hash) ? auth::CostOf(hash) : std::nullopt;
  if (!cost) return absl::InvalidArgumentError("etcdserver: hashedPassword is not a bcrypt hash in base64");
  const int max_cost = std::max(kMaxGivenCost, own_cost);
  if (*cost <= max_cost) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("etcdserver: the cost of hashedPassword is over {}", max_cost));
}

void ProposeHashed(Call call, RequestKind kind, const etcdserverpb::AuthUserAddRequest& request) {
  Propose(std::move(call), kind, request.SerializeAsString());
}

void ProposeHashed(Call call, RequestKind kind, const etcdserverpb::AuthUserChangePasswordRequest& request) {
  // A member's --root-password-file may have the password that is being replaced.
  std::optional<auth::Permission> permission;
  if (std::string hash;
      request.name() == auth::kRoot && absl::Base64Unescape(request.hashedpassword(), &hash))
    permission =
        auth::PermissionToRememberRootHash(call.member().auth(), call.member().cluster().settings(), hash);
  if (!permission) return Propose(std::move(call), kind, request.SerializeAsString());
  etcdserverpb::AuthRoleGrantPermissionRequest grant;
  grant.set_name(std::string(auth::kRoot));
  grant.mutable_perm()->set_key(permission->key);
  Propose(std::move(call), RequestKind::kAuthRoleGrantPermission, grant.SerializeAsString(),
          [kind, request](Call granted, const apply::Result&) {
            Propose(std::move(granted), kind, request.SerializeAsString());
          });
}

/// Proposes a request with the hash that the client supplied. An empty hash disables password logins.
template <typename Request>
void ProposeWithHash(Call call, RequestKind kind, Request request) {
  request.set_password(member::PasswordForEtcd34(call.member().cluster().version(), nullptr, &SystemEntropy));
  if (!request.hashedpassword().empty()) {
    const absl::Status usable = CheckGivenHash(request.hashedpassword(), call.core().options().bcrypt_cost);
    if (!usable.ok()) return call.FailWith(usable);
    // Use canonical base64, which every member can decode.
    std::string hash;
    absl::Base64Unescape(request.hashedpassword(), &hash);
    request.set_hashedpassword(absl::Base64Escape(hash));
  }
  ProposeHashed(std::move(call), kind, request);
}

// ---- While only v2's authentication is on, anybody may change v3's users, and v3's administrators are about
// to become v2's. So v3's root can only get the password of v2's root, and nobody else the role root.

std::optional<std::string> GuardingV2Hash(const Call& call) {
  const auto& read = call.core().options().v2_root_hash;
  return read && !call.core().gate().closed() ? read() : std::nullopt;
}

absl::Status NeedsV2RootError() {
  return absl::PermissionDeniedError(
      "kvorum: while only the v2 API's authentication is on, the user root must get the password of v2's "
      "root, with `user add root` or `user passwd root`. After `auth enable`, you can change that password. "
      "If that password is lost, restart a member with a new password in --root-password-file");
}

absl::Status OtherAdministratorError(std::string_view user) {
  return absl::PermissionDeniedError(
      fmt::format("kvorum: while only the v2 API's authentication is on, the user {} cannot have the role "
                  "root. Grant that role after `auth enable`",
                  user));
}

/// Root gets the very hash of v2's root, by which AuthEnable recognises the approval.
template <typename Request>
void ProposeWithV2Hash(Call call, RequestKind kind, Request request, const std::string& hash) {
  struct Approval {
    Call call;
    Request request;
    std::unique_ptr<auth::Passwords::Ticket> ticket = nullptr;
  };
  const auto approval = std::make_shared<Approval>(Approval{std::move(call), std::move(request)});
  approval->ticket = approval->call.core().passwords().Check(
      std::string(auth::kRoot), hash, approval->request.password(), approval->call.loop(),
      [approval, kind, hash](auth::Verdict verdict) {
        auto& [call, request, ticket] = *approval;
        if (verdict != auth::Verdict::kAllowed)
          return call.FailWith(verdict == auth::Verdict::kBusy ? BusyError() : NeedsV2RootError());
        request.set_hashedpassword(absl::Base64Escape(hash));
        request.set_password(member::PasswordForEtcd34(call.member().cluster().version(), &request.password(),
                                                       &SystemEntropy));
        ProposeHashed(std::move(call), kind, request);
      });
}

void UserGrantRole(Call call) {
  etcdserverpb::AuthUserGrantRoleRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.role() == auth::kRoot && request.user() != auth::kRoot && GuardingV2Hash(call))
    return call.FailWith(OtherAdministratorError(request.user()));
  Propose(std::move(call), RequestKind::kAuthUserGrantRole, request.SerializeAsString());
}

absl::Status CheckV2Approval(const Call& call) {
  const std::optional<std::string> hash = GuardingV2Hash(call);
  if (!hash) return absl::OkStatus();
  const auth::Store& store = call.member().auth();
  const std::optional<auth::User> root = store.FindUser(auth::kRoot);
  if (!root || root->password != *hash || root->no_password.value_or(false)) return NeedsV2RootError();
  for (const std::string& name : store.UserNames()) {
    const std::optional<auth::User> user = store.FindUser(name);
    if (name != auth::kRoot && user && std::ranges::contains(user->roles, auth::kRoot))
      return OtherAdministratorError(name);
  }
  return absl::OkStatus();
}

void Enable(Call call) {
  // A member that lags may not know yet that v2's authentication is on.
  WhenReadConfirmed(std::move(call), [](Call confirmed) {
    if (const absl::Status approved = CheckV2Approval(confirmed); !approved.ok())
      return confirmed.FailWith(approved);
    Proposes<etcdserverpb::AuthEnableRequest>(RequestKind::kAuthEnable)(std::move(confirmed));
  });
}

// ---- Passwords.

/// Hashes the password and proposes the request. The entry contains the plain password only for etcd 3.4.
template <typename Request>
void HashAndPropose(Call call, RequestKind kind, Request request) {
  if (request.password().size() > kMaxPasswordBytes) {
    return call.FailWith(absl::UnknownError("bcrypt: password length exceeds 72 bytes"));
  }
  struct Hashing {
    Call call;
    Request request;
  };
  auto hashing = std::make_shared<Hashing>(Hashing{std::move(call), std::move(request)});
  const bool taken = hashing->call.core().passwords().Hash(
      hashing->request.password(), hashing->call.loop(),
      [hashing, kind](const std::optional<std::string>& hash) {
        if (!hash) {
          return hashing->call.FailWith(
              absl::InvalidArgumentError("etcdserver: a password cannot contain NUL"));
        }
        hashing->request.set_hashedpassword(absl::Base64Escape(*hash));
        hashing->request.set_password(member::PasswordForEtcd34(
            hashing->call.member().cluster().version(), &hashing->request.password(), &SystemEntropy));
        ProposeHashed(std::move(hashing->call), kind, hashing->request);
      });
  if (!taken) hashing->call.FailWith(BusyError());
}

void UserAdd(Call call) {
  etcdserverpb::AuthUserAddRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.name().size() > kMaxNameBytes) return call.FailWith(NameTooLongError());
  const bool passwordless = request.options().no_password();
  if (passwordless) request.clear_hashedpassword();
  if (const auto hash = request.name() == auth::kRoot ? GuardingV2Hash(call) : std::nullopt) {
    if (passwordless) return call.FailWith(NeedsV2RootError());
    return ProposeWithV2Hash(std::move(call), RequestKind::kAuthUserAdd, std::move(request), *hash);
  }
  if (passwordless || (request.password().empty() && !request.hashedpassword().empty())) {
    return ProposeWithHash(std::move(call), RequestKind::kAuthUserAdd, std::move(request));
  }
  HashAndPropose(std::move(call), RequestKind::kAuthUserAdd, std::move(request));
}

void UserChangePassword(Call call) {
  etcdserverpb::AuthUserChangePasswordRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (request.name().size() > kMaxNameBytes) return call.FailWith(NameTooLongError());
  if (const auto hash = request.name() == auth::kRoot ? GuardingV2Hash(call) : std::nullopt)
    return ProposeWithV2Hash(std::move(call), RequestKind::kAuthUserChangePassword, std::move(request),
                             *hash);
  if (request.password().empty()) {
    return ProposeWithHash(std::move(call), RequestKind::kAuthUserChangePassword, std::move(request));
  }
  HashAndPropose(std::move(call), RequestKind::kAuthUserChangePassword, std::move(request));
}

// ---- Permissions.

/// Whether the role still has wider access to the request's range than the request grants.
bool HasWiderPermission(const auth::Store& store,
                        const etcdserverpb::AuthRoleGrantPermissionRequest& request) {
  const std::shared_ptr<const auth::Role> role = store.FindRole(request.name());
  const auth::Permission wanted{.type = request.perm().permtype()};
  return role != nullptr && std::ranges::any_of(role->permissions, [&](const auth::Permission& existing) {
           return existing.key == request.perm().key() && existing.range_end == request.perm().range_end() &&
                  ((existing.reads() && !wanted.reads()) || (existing.writes() && !wanted.writes()));
         });
}

/// In all releases, a grant replaces only the first of a role's permissions with the same start key, and
/// otherwise adds a permission. If a wider permission remains, this handler revokes the range and grants
/// again.
void RoleGrantPermission(Call call) {
  etcdserverpb::AuthRoleGrantPermissionRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  const std::shared_ptr<const auth::Role> role = call.member().auth().FindRole(request.name());
  const auto same_range = [&wanted = request.perm()](const auto& existing) {
    return existing.key == wanted.key() && existing.range_end == wanted.range_end();
  };
  if (role != nullptr && role->permissions.size() >= kMaxPermissionsOfRole &&
      std::ranges::none_of(role->permissions, same_range)) {
    return call.FailWith(absl::ResourceExhaustedError(
        fmt::format("etcdserver: a role can have {} permissions at most", kMaxPermissionsOfRole)));
  }
  const std::string grant = request.SerializeAsString();
  Propose(std::move(call), RequestKind::kAuthRoleGrantPermission, grant,
          [request, grant](Call granted, const apply::Result& result) {
            if (!HasWiderPermission(granted.member().auth(), request))
              return granted.Reply(result.revision, result.term, result.body);
            etcdserverpb::AuthRoleRevokePermissionRequest revoke;
            revoke.set_role(request.name());
            revoke.set_key(request.perm().key());
            revoke.set_range_end(request.perm().range_end());
            Propose(std::move(granted), RequestKind::kAuthRoleRevokePermission, revoke.SerializeAsString(),
                    [grant](Call revoked, const apply::Result&) {
                      Propose(std::move(revoked), RequestKind::kAuthRoleGrantPermission, grant);
                    });
          });
}

// ---- Logging in.

/// The unguessable part of a simple token.
std::string RandomLetters() {
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
  constexpr size_t kLength = 16;
  constexpr unsigned kFair = 256 / kLetters.size() * kLetters.size();
  std::string text;
  while (text.size() < kLength) {
    unsigned char byte = 0;
    KVORUM_CHECK(RAND_bytes(&byte, 1) == 1, "no random numbers");
    if (byte < kFair) text += kLetters[byte % kLetters.size()];
  }
  return text;
}

/// A login in progress. This member checks the password, and the Raft log distributes the token.
struct Login {
  Call call;
  etcdserverpb::AuthenticateRequest request;
  std::unique_ptr<auth::Passwords::Ticket> ticket = nullptr;
};

void CheckPassword(const std::shared_ptr<Login>& login);

void MakeToken(const std::shared_ptr<Login>& login, uint64_t revision) {
  auth::JwtTokens* const jwt = login->call.core().options().credentials.jwt;
  std::string entry;
  wire::AppendBytes(entry, 1, login->request.name());
  const std::string prefix = jwt == nullptr ? RandomLetters() : "";
  if (jwt == nullptr) wire::AppendBytes(entry, 3, prefix);
  ProposeAs(std::move(login->call), {}, RequestKind::kAuthenticate, entry,
            [login, revision, jwt, prefix](Call answered, apply::Result result) {
              // The password may have changed since the check.
              if (answered.member().auth().revision() != revision) {
                login->call = std::move(answered);
                return CheckPassword(login);
              }
              if (jwt != nullptr) {
                const absl::StatusOr<std::string> token = jwt->Make(login->request.name(), revision);
                if (!token.ok()) return answered.Fail(token.status());
                result.body.clear();
                wire::AppendBytes(result.body, 2, *token);
              } else if (member::NeedsOldTokens(answered.member().health().Current())) {
                result.body.clear();
                wire::AppendBytes(result.body, 2, fmt::format("{}.{}", prefix, result.index));
              }
              answered.Reply(result.revision, result.term, result.body);
            });
}

void CheckPassword(const std::shared_ptr<Login>& login) {
  Call& call = login->call;
  const auth::Store& store = call.member().auth();
  const uint64_t revision = store.revision();
  if (!store.enabled()) return call.Fail(auth::NotEnabledError());
  const std::optional<auth::User> user = store.FindUser(login->request.name());
  if (!user) return call.Fail(auth::AuthenticationFailedError());
  if (user->no_password.value_or(false)) return call.Fail(auth::NoPasswordUserError());
  call.OnCancel([waiting = std::weak_ptr<Login>(login)] {  // weak, because the login owns the call
    if (const std::shared_ptr<Login> ended = waiting.lock()) ended->ticket.reset();
  });
  login->ticket =
      call.core().passwords().Check(user->name, user->password, login->request.password(), call.loop(),
                                    [login, revision](auth::Verdict verdict) {
                                      switch (verdict) {
                                        case auth::Verdict::kAllowed:
                                          return MakeToken(login, revision);
                                        case auth::Verdict::kDenied:
                                          return login->call.Fail(auth::AuthenticationFailedError());
                                        case auth::Verdict::kBusy:
                                          return login->call.FailWith(BusyError());
                                      }
                                    });
}

void Authenticate(Call call) {
  etcdserverpb::AuthenticateRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  CheckPassword(std::make_shared<Login>(Login{std::move(call), std::move(request)}));
}

void Status(Call call) {
  if (const absl::StatusOr<auth::Identity> caller = call.Identify(); !caller.ok()) {
    return call.Fail(caller.status());
  }
  const auth::Store& store = call.member().auth();
  etcdserverpb::AuthStatusResponse response;
  response.set_enabled(store.enabled());
  response.set_authrevision(store.revision());
  call.Reply(call.member().current_revision(), call.member().status().term, response.SerializeAsString());
}

}  // namespace

void RegisterAuth(Core* core, grpc::Server* server) {
  using namespace etcdserverpb;  // NOLINT(google-build-using-namespace): one line for each method
  const auto add = [&](std::string_view method, auto implementation) {
    AddUnary(core, server, fmt::format("/etcdserverpb.Auth/{}", method), implementation);
  };
  add("AuthStatus", &Status);
  add("AuthEnable", &Enable);
  add("AuthDisable", Proposes<AuthDisableRequest>(RequestKind::kAuthDisable));
  add("Authenticate", &Authenticate);
  add("UserAdd", &UserAdd);
  add("UserGet", Proposes<AuthUserGetRequest>(RequestKind::kAuthUserGet));
  add("UserList", Proposes<AuthUserListRequest>(RequestKind::kAuthUserList));
  add("UserDelete", Proposes<AuthUserDeleteRequest>(RequestKind::kAuthUserDelete));
  add("UserChangePassword", &UserChangePassword);
  add("UserGrantRole", &UserGrantRole);
  add("UserRevokeRole", Proposes<AuthUserRevokeRoleRequest>(RequestKind::kAuthUserRevokeRole));
  add("RoleAdd", Proposes<AuthRoleAddRequest>(RequestKind::kAuthRoleAdd));
  add("RoleGet", Proposes<AuthRoleGetRequest>(RequestKind::kAuthRoleGet));
  add("RoleList", Proposes<AuthRoleListRequest>(RequestKind::kAuthRoleList));
  add("RoleDelete", Proposes<AuthRoleDeleteRequest>(RequestKind::kAuthRoleDelete));
  add("RoleGrantPermission", &RoleGrantPermission);
  add("RoleRevokePermission",
      Proposes<AuthRoleRevokePermissionRequest>(RequestKind::kAuthRoleRevokePermission));
}

}  // namespace kvorum::api_v3
