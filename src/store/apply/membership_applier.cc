#include "store/apply/membership_applier.h"

#include <utility>

#include "base/check.h"
#include "base/status.h"
#include "consensus/raft/codec.h"
#include "consensus/raft/membership.h"
#include "store/apply/conf_state.h"

namespace kvorum::apply {
namespace {

using cluster::Cluster;
using raft::ConfChangeType;

/// For a refused change, Raft gets an empty one, which ends the pending change.
MembershipApplier::Outcome Refused(RequestId id, absl::Status status) {
  return {.id = id, .status = std::move(status), .for_core = raft::ToV2(raft::ConfChange{})};
}

}  // namespace

MembershipApplier::Outcome MembershipApplier::Apply(const raft::Entry& entry) {
  Outcome outcome =
      entry.type == raft::EntryType::kConfChange ? ApplyConfChange(entry) : ApplyConfChangeV2(entry);
  // A forced start can leave changes that have no effect. Such entries have no request.
  const bool is_done_already = outcome.id == RequestId(0) && (absl::IsNotFound(outcome.status) ||
                                                              absl::IsFailedPrecondition(outcome.status));
  if (!outcome.status.ok() && !is_done_already) {
    KVORUM_LOG(state_.logger(), kError, "Validation on configuration change failed",
               {"index", entry.index.value()}, {"error", outcome.status});
  }
  return outcome;
}

MembershipApplier::Outcome MembershipApplier::ApplyConfChange(const raft::Entry& entry) {
  absl::StatusOr<raft::ConfChange> change = raft::DecodeConfChange(entry.data.view());
  if (!change.ok()) return Refused(RequestId(0), change.status());
  change = state_.refused_learners().Resolve(*std::move(change), state_.cluster());
  absl::Status status = state_.cluster().Validate(*change);
  if (!status.ok()) state_.refused_learners().NoteRefusal(*change);
  if (status.ok()) status = SwitchTo(raft::ToV2(*change));
  if (!status.ok()) return Refused(RequestId(change->id), std::move(status));
  Change(*change);
  return {.id = RequestId(change->id), .status = absl::OkStatus(), .for_core = raft::ToV2(*change)};
}

MembershipApplier::Outcome MembershipApplier::ApplyConfChangeV2(const raft::Entry& entry) {
  absl::StatusOr<raft::ConfChangeV2> change = raft::DecodeConfChangeV2(entry.data.view());
  if (!change.ok()) return Refused(RequestId(0), change.status());
  const cluster::ChangeContext context = cluster::ContextOf(*change);
  absl::Status status = state_.cluster().Validate(*change);
  if (status.ok()) status = SwitchTo(*change);
  if (!status.ok()) return Refused(RequestId(context.request), std::move(status));
  for (const raft::ConfChangeSingle& single : change->changes) ChangeSingle(single, context.member);
  return {.id = RequestId(context.request), .status = absl::OkStatus(), .for_core = *std::move(change)};
}

absl::Status MembershipApplier::SwitchTo(const raft::ConfChangeV2& change) {
  KVORUM_ASSIGN_OR_RETURN(raft::ConfState next, NextConfState(state_.conf_state(), change));
  state_.SetConfState(std::move(next));
  return absl::OkStatus();
}

void MembershipApplier::Change(const raft::ConfChange& change) {
  const MemberId id(change.node_id.value());
  Cluster& cluster = state_.cluster();
  if (change.type == ConfChangeType::kRemoveNode) {
    cluster.RemoveMember(id, Cluster::Persist::kYes);
    return OnRemoved(id);
  }
  absl::StatusOr<cluster::ChangeContext> context = cluster::ChangeContextFromJson(change.context.view());
  KVORUM_CHECK(context.ok(), "{}", context.status().ToString());
  if (change.type == ConfChangeType::kUpdateNode) {
    cluster.UpdatePeerUrls(id, std::move(context->member.peer_urls), Cluster::Persist::kYes);
    if (id != cluster.local()) state_.observer().OnPeerUrls(*cluster.Find(id));
  } else if (context->is_promote) {
    cluster.Promote(id, Cluster::Persist::kYes);
  } else {
    context->member.id = id;
    context->member.role =
        change.type == ConfChangeType::kAddLearnerNode ? cluster::Role::kLearner : cluster::Role::kVoter;
    cluster.AddMember(context->member, Cluster::Persist::kYes);
    OnAdded(context->member);
  }
  state_.observer().OnCluster();
}

void MembershipApplier::ChangeSingle(const raft::ConfChangeSingle& change, const cluster::Member& context) {
  Cluster& cluster = state_.cluster();
  const MemberId id(change.node_id.value());
  const Cluster::Effect effect = cluster.Change(change, context, Cluster::Persist::kYes);
  if (effect == Cluster::Effect::kNone) return;
  if (effect == Cluster::Effect::kRemoved) return OnRemoved(id);
  if (effect == Cluster::Effect::kAdded) OnAdded(*cluster.Find(id));
  if (change.type == ConfChangeType::kUpdateNode && id != cluster.local())
    state_.observer().OnPeerUrls(*cluster.Find(id));
  state_.observer().OnCluster();
}

void MembershipApplier::OnAdded(const cluster::Member& member) {
  Cluster& cluster = state_.cluster();
  KVORUM_LOG(state_.logger(), kInfo, "added member", LogField::Id("cluster-id", cluster.id().value()),
             LogField::Id("local-member-id", cluster.local().value()),
             LogField::Id("added-peer-id", member.id.value()), {"added-peer-peer-urls", member.peer_urls});
  state_.Announce(member.id, member.abilities);
  if (member.id != cluster.local()) state_.observer().OnPeerAdded(member);
}

void MembershipApplier::OnRemoved(MemberId id) {
  Cluster& cluster = state_.cluster();
  KVORUM_LOG(state_.logger(), kInfo, "removed member", LogField::Id("cluster-id", cluster.id().value()),
             LogField::Id("local-member-id", cluster.local().value()),
             LogField::Id("removed-remote-peer-id", id.value()));
  state_.observer().OnAbilities();
  id == cluster.local() ? state_.observer().OnRemoved() : state_.observer().OnPeerRemoved(id);
}

}  // namespace kvorum::apply
