#pragma once

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/apply/entry_view.h"
#include "store/apply/request_view.h"
#include "store/auth/simple_tokens.h"
#include "store/auth/store.h"
#include "store/lease/lessor.h"

namespace kvorum::apply {

// Permission checks at apply time (docs/internals/etcd/apply.md, "Permission checks" and "Users and roles").
// At a given Raft log index, all members have the same users and permissions.

/// Checks the permissions of an entry's caller. Errors: those of auth/errors.h. Thread-safe.
class WritePermissions {
 public:
  WritePermissions(const auth::Store& store, const lease::Lessor& lessor) : store_(store), lessor_(lessor) {}

  /// Checks the request kinds that require an administrator.
  absl::Status CheckKind(const EntryView& entry) const;
  absl::Status CheckRange(const EntryView& entry, const RangeRequestView& request) const;
  absl::Status CheckPut(const EntryView& entry, const PutRequestView& request) const;
  absl::Status CheckDeleteRange(const EntryView& entry, const DeleteRangeRequestView& request) const;
  /// Checks both branches, including nested transactions.
  absl::Status CheckTxn(const EntryView& entry, const TxnRequestView& request) const;
  /// The part of CheckTxn that every release of etcd performs on every member: the comparisons, and the keys
  /// that the outermost transaction writes.
  absl::Status CheckOutermostWrites(const EntryView& entry, const TxnRequestView& request) const;
  /// Checks that the caller may write every key attached to the lease.
  absl::Status CheckLease(const EntryView& entry, LeaseId lease) const;

 private:
  /// The leases already checked for this entry. Many puts can name one lease with many keys.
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

/// Applies an Auth request (kAuthEnable to kAuthRoleRevokePermission), and returns the encoded response
/// without a header. The entry's `index` makes tokens unique. Errors: those of auth/errors.h; MalformedError.
absl::StatusOr<std::string> ApplyAuthRequest(auth::Store& store, auth::SimpleTokens& tokens,
                                             const EntryView& entry, uint64_t index);

}  // namespace kvorum::apply
