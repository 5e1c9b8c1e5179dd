#include "store/apply/state.h"

#include <algorithm>
#include <utility>

#include "base/planted_bug.h"
#include "base/status.h"
#include "consensus/raft/codec.h"
#include "fmt/format.h"
#include "store/apply/conf_state.h"
#include "store/apply/entry_view.h"
#include "store/apply/errors.h"
#include "store/settings/descriptors.h"

namespace kvorum::apply {
namespace {

/// Whether the log shows that `id` has become a member at `index` or before. REQUIRES: the log has `index`
absl::StatusOr<bool> WasAdded(raft::NodeId id, const raft::Storage& log, raft::Index index) {
  KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, log.GetSnapshot());
  const raft::ConfState& state = snapshot.metadata.conf_state;
  if (std::ranges::contains(state.voters, id) || std::ranges::contains(state.learners, id)) return true;
  bool was_added = false;
  KVORUM_RETURN_IF_ERROR(raft::ForEachEntry(log, log.FirstIndex(), index + 1, [&](const raft::Entry& entry) {
    if (entry.type != raft::EntryType::kConfChange) return absl::OkStatus();
    const absl::StatusOr<raft::ConfChange> change = raft::DecodeConfChange(entry.data.view());
    was_added = was_added || (change.ok() && change->node_id == id);
    return absl::OkStatus();
  }));
  return was_added;
}

}  // namespace

State::State(const StateOptions& options, Observer* observer)
    : options_(options),
      observer_(*observer),
      cluster_(options.local, options.cluster, options.backend, options.max_learners),
      auth_(options.backend, options.logger),
      tokens_(options.clock, options.auth_token_ttl),
      alarms_(options.backend),
      quota_(
          options.quota_bytes, options.local, options.backend, &alarms_,
          [observer] { observer->OnQuotaExceeded(); },
          // No space is reclaimed during a pause. But operators pause before an undo, which must complete.
          [this] { return cluster_.is_paused() && !holds_.Oldest(); }),
      refused_learners_(options.is_shadow ? options.backend : nullptr),
      v2_store_(options.v2_clock),
      v2_(&v2_store_, options.local, options.cluster, options.max_learners, &refused_learners_) {}

absl::Status State::Open(const raft::Storage& log) {
  KVORUM_RETURN_IF_ERROR(OpenMembership(log));
  KVORUM_RETURN_IF_ERROR(auth_.Load());
  KVORUM_RETURN_IF_ERROR(alarms_.Load());
  KVORUM_ASSIGN_OR_RETURN(lessor_,
                          lease::Lessor::Open({.backend = options_.backend,
                                               .clock = options_.clock,
                                               .min_ttl_seconds = options_.min_lease_ttl_seconds,
                                               .checkpoint_interval = options_.lease_checkpoint_interval,
                                               .logger = options_.logger,
                                               .metrics = options_.metrics}));
  KVORUM_ASSIGN_OR_RETURN(store_, mvcc::Store::Open({.backend = options_.backend,
                                                     .leases = &leases_,
                                                     .logger = options_.logger,
                                                     .metrics = options_.metrics,
                                                     .clock = options_.clock,
                                                     .budget = options_.budget,
                                                     .memory = options_.memory}));
  KVORUM_RETURN_IF_ERROR(times_.Load(store_->current_revision(), &log));
  KVORUM_RETURN_IF_ERROR(LoadAbilities());
  observer_.OnPermissions();
  observer_.OnAlarms();
  observer_.OnCluster();
  return absl::OkStatus();
}

absl::Status State::OpenMembership(const raft::Storage& log) {
  KVORUM_RETURN_IF_ERROR(cluster_.Load());
  KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, log.GetSnapshot());
  const raft::Index applied(backend().applied().index);
  if (!snapshot.empty()) {
    const std::optional<cluster::Roster> roster = v2_.Recover(snapshot, cluster_, logger());
    const bool just_installed = snapshot.metadata.index == applied;
    if (just_installed && roster) cluster_.Restore(*roster);
  }
  KVORUM_RETURN_IF_ERROR(CheckLog(log));
  // The database reflects every conf change up to the applied index.
  if (applied.value() > 0 && !IsPlanted(PlantedBug::kConfChangeForgotten)) {
    KVORUM_ASSIGN_OR_RETURN(conf_state_, AppliedConfState(backend(), cluster_));
  }
  // The v2 store is not in the database, and is rebuilt up to the same index.
  return v2_.Replay(log, applied);
}

absl::Status State::CheckLog(const raft::Storage& log) const {
  const uint64_t applied = backend().applied().index;
  const uint64_t last = log.LastIndex().value();
  const uint64_t snapshot = log.FirstIndex().value() - 1;
  if (applied > last) {
    return absl::DataLossError(fmt::format(
        "the database has applied entries up to index {}, but the WAL ends at index {}", applied, last));
  }
  if (applied < snapshot) {
    return absl::DataLossError(fmt::format(
        "the database (index {}) does not match with the snapshot (index {})", applied, snapshot));
  }
  const MemberId local = cluster_.local();
  if (cluster_.IsRemoved(local)) return RemovedError();
  if (applied > 0 && !cluster_.members().empty() && !cluster_.Find(local)) {
    // A new member applies much of the log before the entry that adds it.
    KVORUM_ASSIGN_OR_RETURN(const bool was_added,
                            WasAdded(raft::NodeId(local.value()), log, raft::Index(applied)));
    if (was_added) {
      return absl::DataLossError(
          fmt::format("the database has no member {:x}, but the WAL belongs to that member", local.value()));
    }
  }
  return raft::ForEachEntry(log, raft::Index(applied + 1), raft::Index(last + 1),
                            [](const raft::Entry& entry) { return CheckKnown(entry); });
}

void State::SetConfState(raft::ConfState conf_state) {
  conf_state_ = std::move(conf_state);
  SaveConfState(backend(), conf_state_);
}

absl::Status State::LoadAbilities() {
  const cluster::Abilities in_use = cluster_.abilities_in_use();
  lessor_->UseCountdowns(in_use.contains(cluster::kLeaseCountdown));
  if (cluster_.lacks_v2_keys()) KVORUM_LOG(logger(), kError, kLacksV2Keys);
  return cluster::CheckKnown(in_use);
}

void State::RaiseTo(raft::Term term) {
  const int64_t before = store_->current_revision();
  const int64_t revision = std::max(static_cast<int64_t>(term.value()), before + 1);
  KVORUM_LOG(logger(), kInfo, "bumping latest revision", {"latest-revision", before},
             {"bump-amount", revision - before}, {"new-latest-revision", revision});
  store_->SkipTo(revision);
  auth_.SkipToRevision(std::max(term.value(), auth_.revision() + 1));
  v2_.RaiseIfDue(term);
  cluster_.EndRaise();
  observer_.OnCompaction();
  observer_.OnPermissions();
  observer_.OnAbilities();
}

void State::Announce(MemberId id, cluster::Abilities abilities) {
  const cluster::Abilities before = cluster_.abilities_in_use();
  cluster_.Announce(id, std::move(abilities), backend().applied().index + 1);
  FollowAbilities(before);
}

void State::UseAbilities(const cluster::Abilities& abilities, uint64_t found_at) {
  const cluster::Abilities before = cluster_.abilities_in_use();
  cluster_.UseAbilities(abilities, found_at);
  FollowAbilities(before);
}

void State::ChangeSettings(const settings::Settings& change) {
  const settings::Settings before = cluster_.settings();
  const settings::Settings after = settings::Apply(before, change);
  if (after == before) return;
  for (const settings::Descriptor& setting : settings::AllDescriptors()) {
    const std::string_view name = setting.name;
    const settings::Value* const value = after.Find(name);
    if (value == nullptr || value->number == before.Number(name)) continue;
    KVORUM_LOG(logger(), kInfo, "a cluster setting has a new value", {"name", name},
               {"value", settings::Format(name, value->number)},
               {"source", value->is_by_command ? "command" : "flags"});
  }
  cluster_.SetSettings(after);
  observer_.OnCluster();
}

void State::FollowAbilities(const cluster::Abilities& before) {
  const cluster::Abilities now = cluster_.abilities_in_use();
  if (now != before) {
    KVORUM_LOG(logger(), kInfo, "the cluster's enabled capabilities changed",
               {"abilities", std::vector<std::string>(now.begin(), now.end())});
  }
  lessor_->UseCountdowns(now.contains(cluster::kLeaseCountdown));
  if (now.contains(cluster::kLeaseCountdown) && !before.contains(cluster::kLeaseCountdown)) {
    lessor_->EraseCountdowns();
    lessor_->CountDownAll();
  }
  observer_.OnAbilities();
}

absl::Status State::Reload(const raft::Snapshot& snapshot) {
  if (!IsPlanted(PlantedBug::kSnapshotKeepsLeases)) KVORUM_RETURN_IF_ERROR(lessor_->Reload());
  // Loaded before the keys, so that no client reads new keys with old permissions.
  const uint64_t auth_revision = auth_.revision();
  KVORUM_RETURN_IF_ERROR(auth_.Load());
  // The entries that would have invalidated these tokens are never applied here.
  tokens_.ForgetIf([&](std::string_view user) {
    return !auth_.enabled() || !auth_.CheckLogin({.user = user, .revision = auth_revision}).ok();
  });
  KVORUM_RETURN_IF_ERROR(store_->Reload());
  KVORUM_RETURN_IF_ERROR(times_.Load(store_->current_revision(), nullptr));
  KVORUM_RETURN_IF_ERROR(alarms_.Load());
  const std::vector<cluster::Member> before = cluster_.members();
  KVORUM_RETURN_IF_ERROR(cluster_.Load());
  backend().BeginEntry();
  // The membership in the snapshot's data overrides the database's, because etcd 3.4 and 3.5 rely on the
  // snapshot alone.
  const std::optional<cluster::Roster> roster = v2_.Recover(snapshot, cluster_, logger());
  if (roster) cluster_.Restore(*roster);
  SetConfState(snapshot.metadata.conf_state);
  backend().EndEntry(backend().applied());
  KVORUM_RETURN_IF_ERROR(LoadAbilities());
  observer_.OnAbilities();
  observer_.OnPermissions();
  observer_.OnAlarms();
  observer_.OnCluster();
  NotifyPeerChanges(before);
  return absl::OkStatus();
}

void State::NotifyPeerChanges(const std::vector<cluster::Member>& before) {
  for (const cluster::Member& member : before) {
    if (member.id != cluster_.local() && !cluster_.Find(member.id)) observer_.OnPeerRemoved(member.id);
  }
  for (const cluster::Member& member : cluster_.members()) {
    if (member.id != cluster_.local()) observer_.OnPeerAdded(member);
  }
}

}  // namespace kvorum::apply
