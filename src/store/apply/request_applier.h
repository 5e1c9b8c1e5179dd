#pragma once

#include "store/apply/auth_requests.h"
#include "store/apply/control_entry.h"
#include "store/apply/entry_view.h"
#include "store/apply/kv.h"
#include "store/apply/request.h"
#include "store/apply/state.h"

namespace kvorum::apply {

/// Applies one request and builds the response (docs/internals/etcd/apply.md, "Effects"). Deterministic: the
/// same state and request have the same effect on every member. Apply thread only.
class RequestApplier {
 public:
  /// REQUIRES: an open state
  explicit RequestApplier(State* state) : state_(*state), permissions_(state->auth(), state->lessor()) {}

  /// The result has no term yet. A malformed request has no effect. After an error (a database failure, or an
  /// entry from a newer release), the member must stop.
  absl::StatusOr<Result> Apply(const EntryView& entry, Want want);
  /// Applies a v2 request's change to the membership, if any, but not to the v2 store. Errors: as Apply.
  absl::Status ApplyMembershipPut(const v2store::RequestView& request);

 private:
  absl::Status CheckAllowed(const EntryView& entry) const;
  absl::StatusOr<KvReply> Dispatch(const EntryView& entry, Want want);
  absl::StatusOr<KvReply> Put(const EntryView& entry, Want want);
  absl::StatusOr<KvReply> DeleteRange(const EntryView& entry, Want want);
  absl::StatusOr<KvReply> Txn(const EntryView& entry, Want want);
  absl::StatusOr<KvReply> Compact(const EntryView& entry);
  absl::StatusOr<KvReply> GrantLease(const EntryView& entry);
  absl::StatusOr<KvReply> RevokeLease(const EntryView& entry);
  absl::StatusOr<KvReply> CheckpointLeases(const EntryView& entry);
  absl::Status ApplyControl(const Control& control);
  absl::StatusOr<KvReply> ChangeAlarm(const EntryView& entry);
  absl::StatusOr<KvReply> SetClusterVersion(const EntryView& entry);
  absl::StatusOr<KvReply> SetAttributes(const EntryView& entry);
  absl::StatusOr<KvReply> SetDowngrade(const EntryView& entry);
  absl::Status SetVersion(std::string version);
  absl::Status SetLegacyAttributes(MemberId id, std::string_view json);
  absl::Status UpdateAttributes(MemberAttributes attributes);
  /// A new cluster compresses if all members that start before its first write want that.
  void ChooseCompression(const MemberAttributes& attributes);
  absl::StatusOr<KvReply> ChangeAuth(const EntryView& entry);
  /// The index of the entry being applied.
  uint64_t Index() const;
  void LogSkipped(const absl::Status& status) const;
  KvReply Reply(std::string body = {}) const;

  State& state_;
  const WritePermissions permissions_;
};

}  // namespace kvorum::apply
