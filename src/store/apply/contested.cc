#include "store/apply/contested.h"

#include <algorithm>
#include <array>

#include "base/status.h"
#include "proto/rpc.pb.h"
#include "store/apply/auth_requests.h"
#include "store/apply/errors.h"
#include "store/apply/kv.h"
#include "store/auth/errors.h"

namespace kvorum::apply {
namespace {

using enum RequestKind;
using OpKind = RequestOpView::Kind;

/// The limit of bcrypt. Some releases truncate a longer password, and others refuse the password.
constexpr size_t kMaxPasswordBytes = 72;

bool Is(const EntryView& entry, RequestKind kind) { return entry.kind == KindNumber(kind); }

bool IsDenial(const absl::Status& status) {
  return status == auth::PermissionDeniedError() || status == auth::OldRevisionError() ||
         status == auth::UserEmptyError() || status == auth::UserNotFoundError();
}

bool HasOp(const TxnRequestView& txn, absl::FunctionRef<bool(const RequestOpView&)> matches) {
  bool has_op = false;
  ForEachOp(txn, [&](const RequestOpView& op) { has_op = has_op || matches(op); });
  return has_op;
}

bool IsPut(const RequestOpView& op) { return op.kind == OpKind::kPut; }
bool IsWrite(const RequestOpView& op) { return IsPut(op) || op.kind == OpKind::kDeleteRange; }
bool ReadsAtRevision(const RequestOpView& op) { return op.kind == OpKind::kRange && op.range.revision != 0; }

bool IsContestedTxn(const State& state, const EntryView& entry, const TxnRequestView& txn,
                    const absl::Status& refusal) {
  if (!HasOp(txn, IsWrite)) return false;
  // Older releases do not count nested puts against the quota.
  if (refusal == NoSpaceError())
    return std::ranges::none_of(txn.success, IsPut) && std::ranges::none_of(txn.failure, IsPut);
  // Before 3.7, only the proposer executes the ranges.
  if (mvcc::IsCompacted(refusal) || refusal == mvcc::FutureRevisionError()) return true;
  if (!IsDenial(refusal)) return false;
  return state.alarms().Any(AlarmType::kNoSpace) ||
         WritePermissions(state.auth(), state.lessor()).CheckOutermostWrites(entry, txn).ok();
}

bool IsContestedRefusal(const State& state, const EntryView& entry, const absl::Status& refusal) {
  if (Is(entry, kTxn)) {
    const std::optional<TxnRequestView> txn = ParseTxnRequest(entry.body);
    return txn && IsContestedTxn(state, entry, *txn, refusal);
  }
  if (Is(entry, kAuthRoleGrantPermission) && refusal == auth::InvalidManagementError()) return true;
  // During NOSPACE, etcd 3.4 and 3.5 check no permissions.
  return state.alarms().Any(AlarmType::kNoSpace) && IsDenial(refusal) &&
         (Is(entry, kDeleteRange) || Is(entry, kLeaseRevoke) || ChangesUsers(entry.kind));
}

bool IsRevocationByRootWithOldRevision(const State& state, const EntryView& entry) {
  return Is(entry, kLeaseRevoke) && state.auth().enabled() && entry.auth_revision < state.auth().revision() &&
         state.auth().CheckAdmin(entry.username).ok();
}

bool HasLongPassword(const EntryView& entry) {
  if (!Is(entry, kAuthUserAdd) && !Is(entry, kAuthUserChangePassword)) return false;
  const std::optional<AuthFields> fields = ParseAuthRequest(entry.body);
  return fields && (*fields)[2].value_or("").size() > kMaxPasswordBytes;
}

absl::Status ForeseeTxn(State& state, const EntryView& entry) {
  const std::optional<TxnRequestView> txn = ParseTxnRequest(entry.body);
  if (!txn) return absl::OkStatus();
  if (QuotaCost(*txn) > 0 && state.alarms().Any(AlarmType::kNoSpace)) return NoSpaceError();
  KVORUM_RETURN_IF_ERROR(WritePermissions(state.auth(), state.lessor()).CheckTxn(entry, *txn));
  return HasOp(*txn, ReadsAtRevision) ? CheckChosenRanges(state.store(), *txn) : absl::OkStatus();
}

absl::Status ForeseeGrant(const EntryView& entry) {
  const std::optional<AuthFields> fields = ParseAuthRequest(entry.body);
  const std::optional<auth::Permission> permission =
      fields && (*fields)[2] ? auth::DecodePermission(*(*fields)[2]) : std::nullopt;
  return permission && !auth::IsValidRange(permission->key, permission->range_end)
             ? auth::InvalidManagementError()
             : absl::OkStatus();
}

/// Repeats those checks of RequestApplier whose failure can be contested, in the same order.
absl::Status Foresee(State& state, const EntryView& entry) {
  const WritePermissions permissions(state.auth(), state.lessor());
  KVORUM_RETURN_IF_ERROR(permissions.CheckKind(entry));
  if (Is(entry, kTxn)) return ForeseeTxn(state, entry);
  if (Is(entry, kAuthRoleGrantPermission)) return ForeseeGrant(entry);
  if (!state.alarms().Any(AlarmType::kNoSpace)) return absl::OkStatus();
  if (Is(entry, kDeleteRange)) {
    const std::optional<DeleteRangeRequestView> request = ParseDeleteRangeRequest(entry.body);
    return request ? permissions.CheckDeleteRange(entry, *request) : absl::OkStatus();
  }
  etcdserverpb::LeaseRevokeRequest revocation;
  if (Is(entry, kLeaseRevoke) &&
      revocation.ParseFromArray(entry.body.data(), static_cast<int>(entry.body.size())))
    return permissions.CheckLease(entry, LeaseId(revocation.id()));
  return absl::OkStatus();
}

}  // namespace

bool WasContested(const State& state, const EntryView& entry, const absl::Status& status) {
  if (!status.ok()) return IsContestedRefusal(state, entry, status);
  return IsRevocationByRootWithOldRevision(state, entry) || HasLongPassword(entry);
}

absl::Status ForeseeContestedRefusal(State& state, const EntryView& entry) {
  absl::Status refusal = Foresee(state, entry);
  return !refusal.ok() && IsContestedRefusal(state, entry, refusal) ? refusal : absl::OkStatus();
}

std::optional<Bytes> WithCurrentAuthRevision(const State& state, const EntryView& entry) {
  if (!IsRevocationByRootWithOldRevision(state, entry)) return std::nullopt;
  return BuildEntry(kLeaseRevoke, entry.body, entry.id,
                    {.user = entry.username, .revision = state.auth().revision()});
}

bool ChangesUsers(uint32_t kind) {
  constexpr std::array kChanges = {kAuthEnable,
                                   kAuthDisable,
                                   kAuthUserAdd,
                                   kAuthUserDelete,
                                   kAuthUserChangePassword,
                                   kAuthUserGrantRole,
                                   kAuthUserRevokeRole,
                                   kAuthRoleAdd,
                                   kAuthRoleDelete,
                                   kAuthRoleGrantPermission,
                                   kAuthRoleRevokePermission};
  return std::ranges::contains(kChanges, kind, KindNumber);
}

}  // namespace kvorum::apply
