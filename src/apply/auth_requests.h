#pragma once

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "apply/entry_view.h"
#include "apply/request_view.h"
#include "auth/simple_tokens.h"
#include "auth/store.h"
#include "lease/lessor.h"

namespace kvorum::apply {

// Authentication where entries are applied (docs/reference/apply.md, "Permission checks" and "Users and
// roles"): whether a write is permitted is decided at its place in the log, where every member has the same
// users and permissions.

/// Whether `entry`'s caller may do what it asks. Errors: those of auth/errors.h. Writer only.
class WritePermissions {
 public:
  WritePermissions(const auth::Store& store, const lease::Lessor& lessor) : store_(store), lessor_(lessor) {}

  /// Of requests that only administrators may make.
  absl::Status CheckKind(const EntryView& entry) const;
  absl::Status CheckRange(const EntryView& entry, const RangeRequestView& request) const;
  absl::Status CheckPut(const EntryView& entry, const PutRequestView& request) const;
  absl::Status CheckDeleteRange(const EntryView& entry, const DeleteRangeRequestView& request) const;
  /// Both branches, and the transactions in them.
  absl::Status CheckTxn(const EntryView& entry, const TxnRequestView& request) const;
  /// Whether the caller may write each key that hangs on the lease.
  absl::Status CheckLease(const EntryView& entry, LeaseId lease) const;

 private:
  /// Those whose keys were looked at for this entry. Many puts can name one lease with many keys.
  using CheckedLeases = absl::flat_hash_set<int64_t>;

  absl::Status CheckPut(const EntryView& entry, const PutRequestView& request, CheckedLeases* checked) const;
  absl::Status CheckTxn(const EntryView& entry, const TxnRequestView& request, CheckedLeases* checked) const;
  absl::Status CheckOps(const EntryView& entry, const std::vector<RequestOpView>& ops,
                        CheckedLeases* checked) const;
  absl::Status Check(const EntryView& entry, auth::Access access, std::string_view key,
                     std::string_view range_end) const;

  const auth::Store& store_;
  const lease::Lessor& lessor_;
};

/// The effect of a request of the Auth service (kAuthEnable to kAuthRoleRevokePermission), and its encoded
/// response without the header. Errors: those of auth/errors.h; MalformedError. `index`: the entry's, which
/// makes a token one of its kind.
absl::StatusOr<std::string> ApplyAuthRequest(auth::Store& store, auth::SimpleTokens& tokens,
                                             const EntryView& entry, uint64_t index);

}  // namespace kvorum::apply
