#include "store/apply/entry_applier.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/check.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "store/apply/contested.h"
#include "store/apply/entry_view.h"

namespace kvorum::apply {

absl::StatusOr<EntryApplier::Outcome> EntryApplier::Apply(const raft::Entry& entry, IsAwaited is_awaited) {
  backend::Backend& backend = state_.backend();
  const uint64_t previous = backend.applied().index;
  KVORUM_CHECK(previous == 0 || entry.index.value() == previous + 1, "entry {} after {}", entry.index,
               previous);
  backend.BeginEntry();
  state_.RaiseIfDue(entry);
  const int64_t before = state_.store().current_revision();
  absl::StatusOr<Outcome> outcome = Outcome();
  if (entry.type != raft::EntryType::kNormal) {
    outcome = ApplyConfChange(entry, is_awaited);
  } else if (!entry.data.empty()) {
    if (entry.attachment != nullptr) backend.compression().Offer(entry.data, entry.attachment);
    outcome = ApplyNormal(entry, is_awaited);
  }
  // A failed entry must not count as applied. Without EndEntry, the database takes no more writes.
  if (!outcome.ok()) return outcome;
  const int64_t after = state_.store().current_revision();
  KVORUM_CHECK(after == before || after == before + 1, "entry {} leads from revision {} to {}", entry.index,
               before, after);
  if (after != before) outcome->revision = after;
  outcome->is_stamped = state_.times().Note(entry, before, after);
  if (outcome->kind == KindNumber(RequestKind::kCompaction))
    state_.times().ForgetBefore(state_.store().compact_revision());
  backend.EndEntry({.index = entry.index.value(), .term = entry.term.value()});
  return outcome;
}

absl::StatusOr<EntryApplier::Outcome> EntryApplier::ApplyNormal(const raft::Entry& entry,
                                                                IsAwaited is_awaited) {
  const std::optional<EntryView> view = ParseEntry(entry.data.view());
  if (!view || view->kind == kV2Kind) {
    const std::optional<v2store::RequestView> request = V2RequestOf(entry.data.view(), view);
    if (request) return ApplyV2(entry, *request, is_awaited);
    if (IsPlanted(PlantedBug::kOddEntryStops)) return absl::InternalError("a log entry cannot be decoded");
    KVORUM_LOG(state_.logger(), kError, "skipped a log entry that contains no request",
               {"index", entry.index.value()}, {"size", entry.data.size()});
    return Outcome();
  }
  const Want want = is_awaited(view->id) ? Want::kReply : Want::kEffectOnly;
  const uint64_t lead = view->auth_revision - std::min(view->auth_revision, state_.auth().revision());
  KVORUM_ASSIGN_OR_RETURN(Result result, requests_.Apply(*view, want));
  if (view->kind >= KindNumber(RequestKind::kClusterVersionSet)) state_.v2().Follow(entry);
  const bool is_contested = WasContested(state_, *view, result.status);
  return Outcome{.kind = view->kind,
                 .result = std::move(result),
                 .for_core = std::nullopt,
                 .is_contested = is_contested,
                 .id = view->id,
                 .auth_revision_lead = lead};
}

absl::StatusOr<EntryApplier::Outcome> EntryApplier::ApplyV2(const raft::Entry& entry,
                                                            const v2store::RequestView& request,
                                                            IsAwaited is_awaited) {
  KVORUM_RETURN_IF_ERROR(requests_.ApplyMembershipPut(request));
  if (request.method == "SYNC") {
    state_.observer().OnV2Time(entry, WallTime(std::chrono::nanoseconds(request.time)));
  }
  v2store::Result done = state_.v2().Apply(request);
  Outcome outcome{.kind = kV2Kind, .result = {}, .for_core = std::nullopt};
  if (is_awaited(RequestId(request.id))) {
    outcome.result.v2 = std::make_shared<V2Applied>(
        V2Applied{.result = std::move(done), .raft_index = 0, .raft_term = entry.term.value()});
  }
  return outcome;
}

EntryApplier::Outcome EntryApplier::ApplyConfChange(const raft::Entry& entry, IsAwaited is_awaited) {
  MembershipApplier::Outcome changed = membership_.Apply(entry);
  state_.v2().Follow(entry);
  Outcome outcome{.kind = 0, .result = {}, .for_core = std::move(changed.for_core)};
  if (is_awaited(changed.id)) {
    outcome.result = {.status = std::move(changed.status), .revision = state_.store().current_revision()};
  }
  return outcome;
}

}  // namespace kvorum::apply
