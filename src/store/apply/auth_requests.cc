#include "store/apply/auth_requests.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/planted_bug.h"
#include "base/status.h"
#include "base/wire.h"
#include "fmt/format.h"
#include "store/apply/errors.h"
#include "store/auth/errors.h"

namespace kvorum::apply {
namespace {

using auth::Access;

auth::Caller CallerOf(const EntryView& entry) {
  return {.user = entry.username, .revision = entry.auth_revision};
}

std::string Names(const std::vector<std::string>& names) {
  std::string body;
  for (const std::string& name : names) wire::AppendBytes(body, 2, name);
  return body;
}

std::string Status(const auth::Store& store) {
  std::string body;
  if (store.enabled()) wire::AppendUint(body, 2, 1);
  wire::AppendUint(body, 3, store.revision());
  return body;
}

/// The field `no_password` of a new user's options. Null if the options are malformed.
std::optional<bool> NoPassword(std::string_view options) {
  bool no_password = false;
  wire::Reader reader(options);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number != 1) continue;
    if (field.type != wire::Type::kVarint) return std::nullopt;
    no_password = field.varint != 0;
  }
  return reader.ok() ? std::optional(no_password) : std::nullopt;
}

absl::StatusOr<std::string> GetUser(const auth::Store& store, const EntryView& entry, std::string_view name) {
  absl::Status admin = store.CheckAdmin(entry.username);
  if (!admin.ok() && name != entry.username) return admin;
  const std::optional<auth::User> user = store.FindUser(name);
  if (!user) return auth::UserNotFoundError();
  return Names(user->roles);
}

absl::StatusOr<std::string> GetRole(const auth::Store& store, const EntryView& entry, std::string_view name) {
  absl::Status admin = store.CheckAdmin(entry.username);
  if (!admin.ok()) {
    const std::optional<auth::User> user = store.FindUser(entry.username);
    if (!user || !std::ranges::contains(user->roles, name)) return admin;
  }
  const std::shared_ptr<const auth::Role> role = store.FindRole(name);
  if (!role) return auth::RoleNotFoundError();
  std::string body;
  if (name == auth::kRoot) {
    // The root role's permission for all keys is implicit.
    wire::AppendBytes(
        body, 2, auth::Encode({.type = auth::Permission::kReadWrite, .range_end = std::string(1, '\0')}));
    return body;
  }
  for (const auth::Permission& permission : role->permissions) {
    wire::AppendBytes(body, 2, auth::Encode(permission));
  }
  return body;
}

/// The proposing member has already checked the password.
absl::StatusOr<std::string> Authenticate(const auth::Store& store, auth::SimpleTokens& tokens,
                                         std::string_view name, std::string_view prefix, uint64_t index) {
  if (!store.enabled()) return auth::NotEnabledError();
  const std::optional<auth::User> user = store.FindUser(name);
  if (!user || user->no_password.value_or(false)) return auth::AuthenticationFailedError();
  // A token without the random prefix could be guessed. The proposing member issues another kind of token.
  if (prefix.empty()) return std::string();
  // Since 3.5.3, etcd counts the entries before this one.
  const std::string token = fmt::format("{}.{}", prefix, index - 1);
  tokens.Assign(token, name);
  std::string body;
  wire::AppendBytes(body, 2, token);
  return body;
}

absl::StatusOr<std::string> Reply(absl::Status status) {
  if (!status.ok()) return status;
  return std::string();
}

/// On success, invalidates the tokens of `user`.
absl::StatusOr<std::string> ReplyAndRevokeTokens(absl::Status status, auth::SimpleTokens& tokens,
                                                 std::string_view user) {
  if (status.ok()) tokens.ForgetUser(user);
  return Reply(std::move(status));
}

absl::Status Malformed() { return MalformedError("authentication"); }

}  // namespace

absl::Status WritePermissions::Check(const EntryView& entry, Access access, std::string_view key,
                                     std::string_view range_end) const {
  return store_.CheckRange(CallerOf(entry), access, key, range_end);
}

absl::Status WritePermissions::CheckKind(const EntryView& entry) const {
  if (!store_.enabled()) return absl::OkStatus();
  switch (static_cast<RequestKind>(entry.kind)) {
    case RequestKind::kAuthEnable:
    case RequestKind::kAuthDisable:
    case RequestKind::kAuthUserAdd:
    case RequestKind::kAuthUserDelete:
    case RequestKind::kAuthUserChangePassword:
    case RequestKind::kAuthUserGrantRole:
    case RequestKind::kAuthUserRevokeRole:
    case RequestKind::kAuthUserList:
    case RequestKind::kAuthRoleList:
    case RequestKind::kAuthRoleAdd:
    case RequestKind::kAuthRoleDelete:
    case RequestKind::kAuthRoleGrantPermission:
    case RequestKind::kAuthRoleRevokePermission:
      return store_.CheckAdmin(entry.username);
    default:
      return absl::OkStatus();
  }
}

absl::Status WritePermissions::CheckRange(const EntryView& entry, const RangeRequestView& request) const {
  return Check(entry, Access::kRead, request.key, request.range_end);
}

absl::Status WritePermissions::CheckPut(const EntryView& entry, const PutRequestView& request) const {
  return store_.enabled() ? CheckPut(entry, request, nullptr) : absl::OkStatus();
}

absl::Status WritePermissions::CheckPut(const EntryView& entry, const PutRequestView& request,
                                        CheckedLeases* checked) const {
  KVORUM_RETURN_IF_ERROR(Check(entry, Access::kWrite, request.key, {}));
  // Attaching a key to a lease requires write permission for the lease's other keys.
  if (request.lease != LeaseId(0) && (checked == nullptr || checked->insert(request.lease.value()).second)) {
    KVORUM_RETURN_IF_ERROR(CheckLease(entry, request.lease));
  }
  const bool returns_previous = request.prev_kv && !IsPlanted(PlantedBug::kPreviousUnjudged);
  return returns_previous ? Check(entry, Access::kRead, request.key, {}) : absl::OkStatus();
}

absl::Status WritePermissions::CheckDeleteRange(const EntryView& entry,
                                                const DeleteRangeRequestView& request) const {
  if (!store_.enabled()) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(Check(entry, Access::kWrite, request.key, request.range_end));
  return request.prev_kv ? Check(entry, Access::kRead, request.key, request.range_end) : absl::OkStatus();
}

absl::Status WritePermissions::CheckTxn(const EntryView& entry, const TxnRequestView& request) const {
  if (!store_.enabled()) return absl::OkStatus();
  CheckedLeases checked;
  return CheckTxn(entry, request, &checked);
}

absl::Status WritePermissions::CheckTxn(const EntryView& entry, const TxnRequestView& request,
                                        CheckedLeases* checked) const {
  for (const CompareView& compare : request.compare) {
    KVORUM_RETURN_IF_ERROR(Check(entry, Access::kRead, compare.key, compare.range_end));
  }
  KVORUM_RETURN_IF_ERROR(CheckOps(entry, request.success, checked));
  return CheckOps(entry, request.failure, checked);
}

absl::Status WritePermissions::CheckOutermostWrites(const EntryView& entry,
                                                    const TxnRequestView& request) const {
  for (const CompareView& compare : request.compare) {
    KVORUM_RETURN_IF_ERROR(Check(entry, Access::kRead, compare.key, compare.range_end));
  }
  for (const std::vector<RequestOpView>* const ops : {&request.success, &request.failure}) {
    for (const RequestOpView& op : *ops) {
      if (op.kind == RequestOpView::Kind::kPut)
        KVORUM_RETURN_IF_ERROR(Check(entry, Access::kWrite, op.put.key, {}));
      if (op.kind == RequestOpView::Kind::kDeleteRange)
        KVORUM_RETURN_IF_ERROR(CheckDeleteRange(entry, op.delete_range));
    }
  }
  return absl::OkStatus();
}

absl::Status WritePermissions::CheckOps(const EntryView& entry, const std::vector<RequestOpView>& ops,
                                        CheckedLeases* checked) const {
  for (const RequestOpView& op : ops) {
    switch (op.kind) {
      case RequestOpView::Kind::kNone:
        break;
      case RequestOpView::Kind::kRange:
        KVORUM_RETURN_IF_ERROR(CheckRange(entry, op.range));
        break;
      case RequestOpView::Kind::kPut:
        KVORUM_RETURN_IF_ERROR(CheckPut(entry, op.put, checked));
        break;
      case RequestOpView::Kind::kDeleteRange:
        KVORUM_RETURN_IF_ERROR(CheckDeleteRange(entry, op.delete_range));
        break;
      case RequestOpView::Kind::kTxn:
        KVORUM_RETURN_IF_ERROR(CheckTxn(entry, *op.txn, checked));
        break;
    }
  }
  return absl::OkStatus();
}

absl::Status WritePermissions::CheckLease(const EntryView& entry, LeaseId lease) const {
  if (lease == LeaseId(0) || store_.CheckAdmin(entry.username).ok()) return absl::OkStatus();
  return store_.CheckKeys(CallerOf(entry), Access::kWrite,
                          [&](std::string_view from) { return lessor_.FirstKey(lease, from); });
}

absl::StatusOr<std::string> ApplyAuthRequest(auth::Store& store, auth::SimpleTokens& tokens,
                                             const EntryView& entry, uint64_t index) {
  const std::optional<AuthFields> fields = ParseAuthRequest(entry.body);
  if (!fields) return Malformed();
  const auto text = [&fields](size_t number) { return (*fields)[number].value_or(std::string_view()); };
  switch (static_cast<RequestKind>(entry.kind)) {
    case RequestKind::kAuthEnable:
      return Reply(store.Enable());
    case RequestKind::kAuthDisable:
      store.Disable();
      tokens.Clear();
      return std::string();
    case RequestKind::kAuthenticate:
      return Authenticate(store, tokens, text(1), text(3), index);
    case RequestKind::kAuthStatus:
      return Status(store);
    case RequestKind::kAuthUserAdd: {
      const std::optional<bool> no_password = NoPassword(text(3));
      if (!no_password) return Malformed();
      return Reply(store.AddUser(text(1), {.clear = text(2), .hash_base64 = text(4)}, *no_password));
    }
    case RequestKind::kAuthUserDelete:
      return ReplyAndRevokeTokens(store.DeleteUser(text(1)), tokens, text(1));
    case RequestKind::kAuthUserGet:
      return GetUser(store, entry, text(1));
    case RequestKind::kAuthUserChangePassword:
      return ReplyAndRevokeTokens(store.ChangePassword(text(1), {.clear = text(2), .hash_base64 = text(3)}),
                                  tokens, text(1));
    case RequestKind::kAuthUserGrantRole:
      return Reply(store.GrantRole(text(1), text(2)));
    case RequestKind::kAuthUserRevokeRole:
      return Reply(store.RevokeRole(text(1), text(2)));
    case RequestKind::kAuthUserList:
      return Names(store.UserNames());
    case RequestKind::kAuthRoleList:
      return Names(store.RoleNames());
    case RequestKind::kAuthRoleAdd:
      return Reply(store.AddRole(text(1)));
    case RequestKind::kAuthRoleDelete:
      return Reply(store.DeleteRole(text(1)));
    case RequestKind::kAuthRoleGet:
      return GetRole(store, entry, text(1));
    case RequestKind::kAuthRoleGrantPermission: {
      if (!(*fields)[2]) return auth::PermissionNotGivenError();
      const std::optional<auth::Permission> permission = auth::DecodePermission(text(2));
      return permission ? Reply(store.GrantPermission(text(1), *permission)) : Malformed();
    }
    case RequestKind::kAuthRoleRevokePermission:
      return Reply(store.RevokePermission(text(1), text(2), text(3)));
    default:
      return Malformed();
  }
}

}  // namespace kvorum::apply
