#include "api/v3/undo_calls.h"

#include <algorithm>
#include <utility>

#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/long_read.h"
#include "base/lock_key.h"
#include "base/status.h"
#include "store/undo/deletion_finder.h"
#include "store/undo/undo_plan.h"

namespace kvorum::api_v3 {
namespace {

constexpr int64_t kMaxSearchedRevisions = 1'000'000;
/// Of one response. A single larger value is still sent.
constexpr size_t kMaxPlanKeys = 20'000;
constexpr size_t kMaxPlanBytes = size_t{2} << 20;

absl::Status ForEachChange(const reads::KeyTree& tree, reads::KeyTree::LogQuery query,
                           const std::atomic<bool>& is_cancelled,
                           absl::FunctionRef<void(undo::Change)> visit) {
  do {
    if (is_cancelled.load()) return absl::CancelledError("context canceled");
    KVORUM_ASSIGN_OR_RETURN(reads::KeyTree::LogPage page, tree.Log(query));
    for (reads::KeyTree::Change& change : page.changes) {
      visit({.revision = change.revision,
             .key = std::move(change.key),
             .is_creation = change.created,
             .is_deletion = change.deleted,
             .value = std::move(change.value),
             .previous = std::move(change.previous)});
    }
    query.from = page.next;
  } while (query.from.main != 0);
  return absl::OkStatus();
}

/// Runs `read(member, tree, request, shows_users, is_cancelled)` off the loop, and replies with the result.
template <typename Request, typename Read>
void ReadHistory(Call call, Read read) {
  Request request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  const absl::StatusOr<auth::Identity> caller = call.Identify();
  if (!caller.ok()) return call.Fail(caller.status());
  member::Member& member = call.member();
  absl::StatusOr<reads::KeyTree> tree = member.reads().Open(*caller).Tree();
  if (!tree.ok()) return call.Fail(tree.status());
  const bool shows_users = call.core().gate().Admit(call.info(), Audience::kAdministrators).ok();
  ReadOffLoop(
      std::move(call), kTypicalLongReadCost,
      [&member, read, tree = *std::move(tree), request = std::move(request),
       shows_users](const std::atomic<bool>& is_cancelled) {
        return read(member, tree, request, shows_users, is_cancelled);
      },
      [](Call done, const google::protobuf::MessageLite& response) {
        done.Reply(done.member().current_revision(), done.member().status().term,
                   response.SerializeAsString());
      });
}

absl::StatusOr<kvorumpb::DeletionsResponse> ReadDeletions(member::Member& member, const reads::KeyTree& tree,
                                                          const kvorumpb::DeletionsRequest& request,
                                                          bool shows_users,
                                                          const std::atomic<bool>& is_cancelled) {
  kvorumpb::DeletionsResponse response;
  const int64_t current = member.current_revision();
  int64_t from = std::max({request.from_revision(), member.database().compact_revision() + 1, int64_t{1}});
  if (current - from > kMaxSearchedRevisions)
    response.set_searched_from_revision(from = current - kMaxSearchedRevisions);
  undo::DeletionFinder finder(request.prefix());
  const auto add = [&](undo::Change change) {
    if (!change.is_deletion && change.value.empty()) return;  // only the puts of namespaces matter
    const member::History* const history = member.history();
    const auto moment = history == nullptr ? std::nullopt : history->MomentOf(change.revision);
    if (moment) change.unix_seconds = moment->time.time_since_epoch() / std::chrono::seconds(1);
    if (moment && shows_users) change.user = moment->user;
    if (change.previous) change.previous->has_lease_ended = HasLeaseEnded(member, *change.previous);
    const bool is_early = change.unix_seconds != 0 && change.unix_seconds < request.from_unix_seconds();
    finder.Add(change, !is_early && (request.user().empty() || change.user == request.user()));
  };
  KVORUM_RETURN_IF_ERROR(ForEachChange(tree,
                                       {.prefix = request.prefix(),
                                        .value_prefix = undo::DeletionFinder::ValuePrefix(),
                                        .from = {.main = from},
                                        .to = current,
                                        .detail = undo::Detail::kLease},
                                       is_cancelled, add));
  const undo::DeletionFinder::Found found = finder.Finish();
  response.set_left_out(found.left_out);
  for (const undo::Deletion& deletion : found.deletions) {
    kvorumpb::DeletionsResponse::Deletion& out = *response.add_deletions();
    out.set_prefix(deletion.prefix);
    out.set_keys(deletion.keys);
    out.set_first_revision(deletion.first_revision);
    out.set_last_revision(deletion.last_revision);
    out.set_unix_seconds(deletion.first_unix_seconds);
    out.set_user(deletion.user);
    out.set_kubernetes_namespace(deletion.kubernetes_namespace);
  }
  return response;
}

absl::StatusOr<kvorumpb::PlanUndoResponse> ReadPlan(member::Member& member, const reads::KeyTree& tree,
                                                    const kvorumpb::PlanUndoRequest& request,
                                                    bool /*shows_users*/,
                                                    const std::atomic<bool>& is_cancelled) {
  undo::UndoPlan plan(request.first_revision(), request.last_revision(), kMaxPlanKeys + 1);
  KVORUM_RETURN_IF_ERROR(ForEachChange(tree,
                                       {.prefix = request.prefix(),
                                        .value_prefix = "",
                                        .from = {.main = std::max<int64_t>(request.first_revision(), 0)},
                                        .to = member.current_revision()},
                                       is_cancelled, [&](undo::Change change) {
                                         if (change.key >= request.from_key()) plan.Add(std::move(change));
                                       }));
  kvorumpb::PlanUndoResponse response;
  size_t keys = 0;
  size_t bytes = 0;
  for (const auto& [key, step] : plan.steps()) {
    if (keys++ == kMaxPlanKeys || bytes >= kMaxPlanBytes) {
      response.set_next_key(key);
      break;
    }
    bytes += key.size();
    if (step.is_written_since) {
      response.add_written_since(key);
      continue;
    }
    KVORUM_ASSIGN_OR_RETURN(const undo::Version version,
                            tree.VersionBefore(key, step.revision, undo::Detail::kValue));
    if (HasLeaseEnded(member, version)) {
      response.add_with_ended_lease(key);
    } else if (IsLockKey(key, version.lease)) {
      response.add_locks(key);
    } else {
      mvccpb::KeyValue& pair = *response.add_restored();
      pair.set_key(key);
      SetPair(version, pair);
      bytes += version.value.size();
    }
  }
  return response;
}

}  // namespace

void FindDeletions(Call call) { ReadHistory<kvorumpb::DeletionsRequest>(std::move(call), &ReadDeletions); }

void PlanUndo(Call call) { ReadHistory<kvorumpb::PlanUndoRequest>(std::move(call), &ReadPlan); }

bool HasLeaseEnded(const member::Member& member, const undo::Version& version) {
  return version.lease != 0 && !member.lessor().Exists(LeaseId(version.lease));
}

void SetPair(const undo::Version& version, mvccpb::KeyValue& pair) {
  pair.set_value(version.value);
  pair.set_create_revision(version.create_revision);
  pair.set_mod_revision(version.mod_revision);
  pair.set_lease(version.lease);
}

}  // namespace kvorum::api_v3
