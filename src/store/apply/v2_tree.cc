#include "store/apply/v2_tree.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/hex.h"
#include "base/status.h"
#include "consensus/raft/codec.h"
#include "consensus/raft/membership.h"
#include "fmt/format.h"
#include "store/apply/conf_state.h"
#include "store/apply/entry_view.h"
#include "store/apply/membership_applier.h"
#include "store/cluster/v2_store_json.h"
#include "store/cluster/version.h"

namespace kvorum::apply {
namespace {

using cluster::Cluster;
using raft::ConfChangeType;

constexpr std::string_view kMembers = "/0/members";
constexpr std::string_view kRemoved = "/0/removed_members";
constexpr std::string_view kAttributes = "/attributes";
constexpr std::string_view kRaftAttributes = "/raftAttributes";

std::string MemberPath(MemberId id) { return fmt::format("{}/{:x}", kMembers, id.value()); }

std::optional<MemberId> IdFrom(std::string_view text) {
  const std::optional<uint64_t> id = ParseHex(text);
  return id ? std::optional(MemberId(*id)) : std::nullopt;
}

std::string_view LastPart(std::string_view path) { return path.substr(path.rfind('/') + 1); }

/// The children of a directory of the store; empty where there is none.
std::vector<v2store::NodeImage> ChildrenOf(const v2store::Store& store, std::string_view path) {
  const v2store::Result result = store.Get(path, true, true);
  const auto* event = std::get_if<v2store::EventPtr>(&result);
  return event == nullptr ? std::vector<v2store::NodeImage>{} : (*event)->node.nodes;
}

std::optional<cluster::Member> MemberOf(const v2store::NodeImage& directory) {
  std::optional<cluster::Member> member;
  cluster::Member attributes;
  for (const v2store::NodeImage& file : directory.nodes) {
    const bool raft = std::string_view(file.path).ends_with(kRaftAttributes);
    absl::StatusOr<cluster::Member> said = cluster::AttributesFromJson(file.value.view());
    if (!said.ok()) return std::nullopt;
    raft ? member = *std::move(said) : attributes = *std::move(said);
  }
  const std::optional<MemberId> id = IdFrom(LastPart(directory.path));
  if (!member || !id) return std::nullopt;
  member->id = *id;
  member->name = std::move(attributes.name);
  member->client_urls = std::move(attributes.client_urls);
  return member;
}

/// The membership that the store says; null where that cannot be read.
std::optional<cluster::Roster> RosterOf(const v2store::Store& store) {
  cluster::Roster roster;
  for (const v2store::NodeImage& directory : ChildrenOf(store, kMembers)) {
    std::optional<cluster::Member> member = MemberOf(directory);
    if (!member) return std::nullopt;
    roster.members.push_back(*std::move(member));
  }
  if (roster.members.empty()) return std::nullopt;
  for (const v2store::NodeImage& file : ChildrenOf(store, kRemoved)) {
    const std::optional<MemberId> id = IdFrom(LastPart(file.path));
    if (!id) return std::nullopt;
    roster.removed.insert(*id);
  }
  const v2store::Result version = store.Get(kLegacyVersionPath, false, false);
  if (const auto* event = std::get_if<v2store::EventPtr>(&version)) {
    roster.version = (*event)->node.value.view();
  }
  return roster;
}

}  // namespace

std::optional<V2MembershipPut> MembershipPutOf(const v2store::RequestView& request) {
  const bool conditions = request.prev_exist || request.prev_index != 0 || !request.prev_value.empty();
  if (request.method != "PUT" || conditions) return std::nullopt;
  std::string_view path = request.path;
  if (path == kLegacyVersionPath) return V2MembershipPut{};
  if (!path.starts_with(kMembers) || !path.ends_with(kAttributes)) return std::nullopt;
  path.remove_prefix(kMembers.size());
  if (path.size() < kAttributes.size() + 2 || path[0] != '/') return std::nullopt;
  path.remove_suffix(kAttributes.size());
  const std::optional<MemberId> id = IdFrom(path.substr(1));
  if (!id) return std::nullopt;
  return V2MembershipPut{.attributes_of = id};
}

V2Tree::V2Tree(v2store::Store* store, MemberId local, ClusterId id, size_t max_learners,
               RefusedLearners* refused_learners)
    : store_(*store),
      local_(local),
      id_(id),
      max_learners_(max_learners),
      refused_learners_(refused_learners),
      members_(std::make_unique<Cluster>(local, id, nullptr, max_learners)) {}

// ---- From a snapshot.

std::optional<cluster::Roster> V2Tree::Recover(const raft::Snapshot& snapshot, const Cluster& otherwise,
                                               Logger& logger) {
  const uint64_t had = store_.HasUserKeys() ? store_.index() : 0;
  const absl::Status status = store_.Recover(snapshot.data.view());
  std::optional<cluster::Roster> said = status.ok() ? RosterOf(store_) : std::nullopt;
  cluster::Roster roster;
  if (said) {
    roster = *said;
    conf_state_ = snapshot.metadata.conf_state;
  } else {
    KVORUM_LOG(logger, kWarn,
               "the snapshot has no membership data; using the membership from the database, without keys of "
               "the v2 API",
               {"snapshot-index", snapshot.metadata.index.value()},
               {"error", status.ok() ? "no members" : std::string(status.message())});
    const absl::Status bare = store_.Recover(cluster::V2StoreJson(otherwise));
    KVORUM_CHECK(bare.ok(), "{}", bare.ToString());
    roster = {.members = otherwise.members(), .removed = otherwise.removed(), .version = otherwise.version()};
    conf_state_ = otherwise.conf_state();
  }
  if (store_.index() < had) {
    // etcd without the v2 API leads, and knows of none.
    KVORUM_LOG(logger, kError,
               "the leader's snapshot has no keys of the v2 API, so this member's were removed",
               {"snapshot-index", snapshot.metadata.index.value()}, {"v2-index-before", had},
               {"v2-index", store_.index()});
  }
  members_ = std::make_unique<Cluster>(local_, id_, nullptr, max_learners_);
  for (const cluster::Member& member : roster.members) members_->AddMember(member, Cluster::Persist::kNo);
  for (const MemberId id : roster.removed) members_->RemoveMember(id, Cluster::Persist::kNo);
  return said;
}

absl::Status V2Tree::Replay(const raft::Storage& log, raft::Index to) {
  return raft::ForEachEntry(log, log.FirstIndex(), to + 1, [&](const raft::Entry& entry) {
    if (entry.index == log.FirstIndex()) RaiseIfDue(entry.term);
    Follow(entry);
    return absl::OkStatus();
  });
}

// ---- From the log.

void V2Tree::RaiseIfDue(raft::Term term) {
  if (!std::holds_alternative<v2store::EventPtr>(store_.Get(kV2RaisePath, false, false))) return;
  store_.Delete(kV2RaisePath, false, false);
  store_.SkipTo(std::max(term.value(), store_.index()));
}

void V2Tree::Follow(const raft::Entry& entry) {
  if (entry.type == raft::EntryType::kNormal) return FollowNormal(entry);
  if (entry.type == raft::EntryType::kConfChange) {
    const absl::StatusOr<raft::ConfChange> change = raft::DecodeConfChange(entry.data.view());
    if (!change.ok()) return;
    const raft::ConfChange resolved =
        refused_learners_ ? refused_learners_->Resolve(*change, *members_) : *change;
    Change(resolved);
    // A refused learner has published its attributes already.
    const std::optional<cluster::Member> member = members_->Find(MemberId(change->node_id.value()));
    if (member && resolved.context.view() != change->context.view()) SetAttributes(member->id, *member);
    return;
  }
  const absl::StatusOr<raft::ConfChangeV2> change = raft::DecodeConfChangeV2(entry.data.view());
  if (change.ok()) ChangeSeveral(*change);
}

void V2Tree::FollowNormal(const raft::Entry& entry) {
  if (entry.data.empty()) return;
  const std::optional<EntryView> view = ParseEntry(entry.data.view());
  if (!view || view->kind == kV2Kind) {
    if (const auto request = V2RequestOf(entry.data.view(), view)) Apply(*request);
    return;
  }
  if (view->kind == static_cast<uint32_t>(RequestKind::kClusterVersionSet)) {
    const std::optional<std::string_view> version = ParseClusterVersion(view->body);
    if (version) SetVersion(*version);
  } else if (view->kind == static_cast<uint32_t>(RequestKind::kClusterMemberAttrSet)) {
    const std::optional<MemberAttributes> said = ParseMemberAttributes(view->body);
    if (said) SetAttributes(said->id, {.name = said->name, .client_urls = said->client_urls});
  }
}

v2store::Result V2Tree::Apply(const v2store::RequestView& request) {
  const std::optional<V2MembershipPut> put = MembershipPutOf(request);
  if (!put) {
    has_key_requests_ = true;
    return store_.Apply(request);
  }
  if (!put->attributes_of) {
    if (cluster::ParseVersion(request.value)) SetVersion(request.value);
  } else if (const auto attributes = cluster::AttributesFromJson(request.value); attributes.ok()) {
    SetAttributes(*put->attributes_of, *attributes);
  }
  return v2store::EventPtr();
}

void V2Tree::SetAttributes(MemberId id, const cluster::Member& attributes) {
  if (!members_->Find(id)) return;
  members_->UpdateAttributes(id, attributes.name, attributes.client_urls, Cluster::Persist::kNo);
  store_.Set(MemberPath(id) + std::string(kAttributes), false,
             cluster::AttributesToJson({.name = attributes.name, .client_urls = attributes.client_urls}), {});
}

void V2Tree::SetVersion(std::string_view version) { store_.Set(kLegacyVersionPath, false, version, {}); }

// ---- Changes of the membership.

bool V2Tree::SwitchTo(const raft::ConfChangeV2& change) {
  absl::StatusOr<raft::ConfState> next = NextConfState(conf_state_, change);
  if (!next.ok()) return false;
  conf_state_ = *std::move(next);
  return true;
}

void V2Tree::Change(const raft::ConfChange& change) {
  if (!members_->Validate(change).ok() || !SwitchTo(raft::ToV2(change))) return;
  const MemberId id(change.node_id.value());
  if (change.type == ConfChangeType::kRemoveNode) {
    members_->RemoveMember(id, Cluster::Persist::kNo);
    return Remove(id);
  }
  absl::StatusOr<cluster::ChangeContext> context = cluster::ChangeContextFromJson(change.context.view());
  if (!context.ok()) return;
  if (change.type == ConfChangeType::kUpdateNode) {
    members_->UpdatePeerUrls(id, std::move(context->member.peer_urls), Cluster::Persist::kNo);
    Update(id);
  } else if (context->is_promote) {
    members_->Promote(id, Cluster::Persist::kNo);
    Update(id);
  } else {
    context->member.id = id;
    context->member.role =
        change.type == ConfChangeType::kAddLearnerNode ? cluster::Role::kLearner : cluster::Role::kVoter;
    members_->AddMember(context->member, Cluster::Persist::kNo);
    Add(id);
  }
}

void V2Tree::ChangeSeveral(const raft::ConfChangeV2& change) {
  if (!members_->Validate(change).ok() || !SwitchTo(change)) return;
  const cluster::Member context = cluster::ContextOf(change).member;
  for (const raft::ConfChangeSingle& one : change.changes) {
    const MemberId id(one.node_id.value());
    const Cluster::Effect effect = members_->Change(one, context, Cluster::Persist::kNo);
    if (effect == Cluster::Effect::kAdded) Add(id);
    if (effect == Cluster::Effect::kChanged) Update(id);
    if (effect == Cluster::Effect::kRemoved) Remove(id);
  }
}

void V2Tree::Add(MemberId id) {
  store_.Create(MemberPath(id) + std::string(kRaftAttributes), false,
                cluster::RaftAttributesToJson(*members_->Find(id)), false, {});
}

void V2Tree::Update(MemberId id) {
  store_.Update(MemberPath(id) + std::string(kRaftAttributes),
                cluster::RaftAttributesToJson(*members_->Find(id)), {});
}

void V2Tree::Remove(MemberId id) {
  store_.Delete(MemberPath(id), true, true);
  store_.Create(fmt::format("{}/{:x}", kRemoved, id.value()), false, "", false, {});
}

}  // namespace kvorum::apply
