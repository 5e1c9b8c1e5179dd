#pragma once

#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "consensus/raft/types.h"
#include "store/apply/membership_applier.h"
#include "store/apply/request.h"
#include "store/apply/request_applier.h"
#include "store/apply/state.h"

namespace kvorum::apply {

/// Applies committed entries to the state. Uses no Raft node, clock or I/O, so the same entries produce the
/// same state on every member, in the simulator and in tools. Apply thread only.
class EntryApplier {
 public:
  /// REQUIRES: `state` is open, and outlives the applier
  explicit EntryApplier(State* state) : state_(*state), requests_(state), membership_(state) {}

  struct Outcome {
    uint32_t kind = 0;  ///< see EntryView::kind; 0 if the entry has no request
    Result result;      ///< lacks the term, and for a v2 request the Raft index
    /// For a membership change: the change that Raft must apply before accepting another.
    std::optional<raft::ConfChangeV2> for_core;
    int64_t revision = 0;       ///< the revision that the entry created, or 0
    bool is_stamped = false;    ///< `revision` has a different timestamp than the previous revision
    bool is_contested = false;  ///< see contested.h
    RequestId id{};
    /// By how much the auth revision in the entry's header exceeds this member's. Only a proposer with
    /// different data can write such a header.
    uint64_t auth_revision_lead = 0;
  };
  /// Applies the next entry. Calls `is_awaited` at most once, and builds a response only if a caller waits
  /// for that request. A malformed entry has no effect. After an error (a database failure, or an entry from
  /// a newer release), the member must stop; no part of the entry is visible to readers or reaches the disk.
  absl::StatusOr<Outcome> Apply(const raft::Entry& entry, absl::FunctionRef<bool(RequestId)> is_awaited);

 private:
  using IsAwaited = absl::FunctionRef<bool(RequestId)>;

  absl::StatusOr<Outcome> ApplyNormal(const raft::Entry& entry, IsAwaited is_awaited);
  absl::StatusOr<Outcome> ApplyV2(const raft::Entry& entry, const v2store::RequestView& request,
                                  IsAwaited is_awaited);
  Outcome ApplyConfChange(const raft::Entry& entry, IsAwaited is_awaited);

  State& state_;
  RequestApplier requests_;
  MembershipApplier membership_;
};

}  // namespace kvorum::apply
