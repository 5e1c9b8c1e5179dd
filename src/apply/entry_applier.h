#pragma once

#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "apply/membership_applier.h"
#include "apply/request.h"
#include "apply/request_applier.h"
#include "apply/state.h"
#include "raft/types.h"

namespace kvorum::apply {

/// What an agreed entry does: the log's one way into the state. No raft, no time and no I/O is in it, so that
/// the same entries make the same state on each member, in the simulator and in a tool. Writer only.
class EntryApplier {
 public:
  /// REQUIRES: an open state, which outlives this
  explicit EntryApplier(State* state) : state_(*state), requests_(state), membership_(state) {}

  /// What became of an entry.
  struct Outcome {
    uint32_t kind = 0;  ///< of its request (EntryView::kind); 0 where there is none
    Result result;      ///< without the term; a v2 request's without the raft index
    /// Of a change of the membership: what the core has to take before the next one.
    std::optional<raft::ConfChangeV2> for_core;
    int64_t revision = 0;     ///< that it has made; 0: none
    bool is_stamped = false;  ///< that revision is of another second than the one before
  };
  /// Applies the entry that follows the last one. `is_awaited` is asked, once at most, whether somebody waits
  /// for the request of that id: without him no reply is made. An entry that no rule fits has no effect. An
  /// error: the member must not go on, because its database fails or its release is too old for the entry;
  /// nothing of the entry is visible to readers or reaches the disk.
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
