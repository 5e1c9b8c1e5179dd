#include "operations/bootstrap/force_new_cluster.h"

#include <algorithm>
#include <utility>

#include "base/manual.h"
#include "base/status.h"
#include "consensus/raft/codec.h"
#include "consensus/raft/membership.h"
#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "node/recovery/forced_start.h"
#include "operations/archive/format/timeline.h"
#include "operations/bootstrap/follow.h"
#include "operations/bootstrap/identify.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/raise.h"
#include "operations/bootstrap/salvage.h"
#include "store/apply/entry_applier.h"
#include "store/apply/errors.h"
#include "store/cluster/cluster.h"

namespace kvorum::bootstrap {
namespace {

using cluster::Cluster;
using raft::ConfChangeType;
using raft::Index;

bool IsSingleVoter(const std::vector<cluster::Member>& members, MemberId id) {
  return members.size() == 1 && members[0].id == id && members[0].votes();
}

bool IsAlone(const Cluster& cluster) { return IsSingleVoter(cluster.members(), cluster.local()); }

/// A member that was added and has never started has no name, and no data that could form a second cluster.
bool IsOnlyStartedMember(const Cluster& cluster) {
  std::vector<cluster::Member> members = cluster.members();
  std::erase_if(members, [&cluster](const cluster::Member& member) {
    return member.id != cluster.local() && member.name.empty();
  });
  return IsSingleVoter(members, cluster.local());
}

raft::Entry EntryOf(ConfChangeType type, MemberId id, std::string_view context = {}) {
  const raft::ConfChange change{
      .type = type, .node_id = raft::NodeId(id.value()), .context = Bytes::Copy(context)};
  return {.type = raft::EntryType::kConfChange, .data = Bytes::Copy(raft::Encode(change))};
}

/// Removes a member as autopilot does, so that its machine may join again under a new ID.
raft::Entry ReplacementOf(MemberId id) {
  const raft::ConfChangeV2 change{
      .changes = {{.type = ConfChangeType::kRemoveNode, .node_id = raft::NodeId(id.value())}},
      .context = Bytes::Copy(cluster::ToJson(cluster::Member{.id = id}))};
  return {.type = raft::EntryType::kConfChangeV2, .data = Bytes::Copy(raft::Encode(change))};
}

/// The entries that leave only the local member; without terms and indexes.
std::vector<raft::Entry> TakingOthersOut(const Cluster& cluster, const std::vector<std::string>& own_urls) {
  const MemberId id = cluster.local();
  std::vector<raft::Entry> entries;
  const std::optional<cluster::Member> known = cluster.Find(id);
  if (!known) {
    // The URLs follow last, because the member that this one replaces may still have them.
    entries.push_back(EntryOf(ConfChangeType::kAddNode, id, cluster::ToJson(cluster::Member{.id = id})));
  } else if (!known->votes()) {
    const cluster::ChangeContext promotion{.member = *known, .is_promote = true};
    entries.push_back(EntryOf(ConfChangeType::kAddNode, id, cluster::ToJson(promotion)));
  }
  for (const cluster::Member& member : cluster.members()) {
    if (member.id == id) continue;
    // An empty machine that was just admitted would otherwise take its removal for an operator's decision.
    const bool may_be_empty = member.is_kvorum && member.client_urls.empty();
    entries.push_back(may_be_empty ? ReplacementOf(member.id)
                                   : EntryOf(ConfChangeType::kRemoveNode, member.id));
  }
  if (!known || known->peer_urls.empty()) {
    const cluster::Member self{.id = id, .peer_urls = own_urls};
    entries.push_back(EntryOf(ConfChangeType::kUpdateNode, id, cluster::ToJson(self)));
  }
  return entries;
}

bool Removes(const raft::Entry& entry, MemberId id) {
  if (entry.type == raft::EntryType::kNormal) return false;
  const raft::ConfChangeV2 change =
      entry.type == raft::EntryType::kConfChange
          ? raft::ToV2(raft::DecodeConfChange(entry.data.view()).value_or(raft::ConfChange()))
          : raft::DecodeConfChangeV2(entry.data.view()).value_or(raft::ConfChangeV2());
  return std::ranges::any_of(change.changes, [id](const raft::ConfChangeSingle& one) {
    return one.type == ConfChangeType::kRemoveNode && one.node_id.value() == id.value();
  });
}

/// One forced start. Every step may be repeated after a crash.
class ForcedStart {
 public:
  ForcedStart(const Options& options, backend::Backend& backend, Prepared& prepared)
      : options_(options),
        logger_(*options.wal.logger),
        backend_(backend),
        prepared_(prepared),
        start_(prepared.start),
        before_(prepared.record->Get()) {}

  absl::Status Run() {
    const Index applied(backend_.applied().index);
    const Index last = log().LastIndex();
    if (applied > last || applied + 1 < log().FirstIndex()) {
      return absl::DataLossError(
          fmt::format("the database is at log index {}, but the WAL has entries {} to {}", applied,
                      log().FirstIndex(), last));
    }
    KVORUM_ASSIGN_OR_RETURN(const raft::Storage::InitialState initial, log().GetInitialState());
    hard_state_ = initial.hard_state;
    // An interrupted attempt may have committed the whole log.
    KVORUM_RETURN_IF_ERROR(
        VoidOwnRemoval(before_.is_forcing ? log().FirstIndex() : std::max(applied, hard_state_.commit) + 1));
    Cluster cluster(start_.id, start_.cluster_id, &backend_, options_.max_learners);
    KVORUM_RETURN_IF_ERROR(cluster.Load());
    const bool was_alone = IsAlone(cluster);
    KVORUM_RETURN_IF_ERROR(raft::ForEachEntry(log(), applied + 1, last + 1, [&](const raft::Entry& entry) {
      return FollowConfChange(entry, &cluster);
    }));
    if (cluster.IsRemoved(start_.id)) return apply::RemovedError();

    KVORUM_ASSIGN_OR_RETURN(const Raise raise,
                            HasAllCommitted() && !cluster.awaits_raise()
                                ? Raise()
                                : Raise::ByTime(*options_.wal.clock, prepared_.archived_revision));
    if (raise || !was_alone || !IsAlone(cluster)) {
      KVORUM_RETURN_IF_ERROR(
          prepared_.record->Update([](IdentityRecord& record) { record.is_forcing = true; }));
      KVORUM_RETURN_IF_ERROR(Append(TakingOthersOut(cluster, options_.advertise_peer_urls), raise));
      KVORUM_RETURN_IF_ERROR(Apply(raise));
    }
    // An interrupted attempt may have removed the others already.
    const bool removes_members = !IsOnlyStartedMember(cluster) || before_.is_forcing;
    // The member writes the new ID to the Raft log once it leads.
    start_.history = recovery::ForcedHistory(start_.history, removes_members, options_.entropy() | 1);
    KVORUM_LOG(
        logger_, kInfo, "forcing restart member", LogField::Id("cluster-id", start_.cluster_id.value()),
        LogField::Id("local-member-id", start_.id.value()), {"commit-index", hard_state_.commit.value()});
    if (!raise) return absl::OkStatus();
    KVORUM_LOG(
        logger_, kWarn,
        "recent writes may be missing, even if they were acknowledged: the forced cluster continues from "
        "this member's data alone. See " +
            InManual("Disaster recovery", "guide/disaster-recovery.md"),
        {"last-kept-index", last.value()});
    return absl::OkStatus();
  }

 private:
  raft::MemoryStorage& log() const { return *start_.log; }

  bool HasAllCommitted() const {
    const bool has_sign_of_loss = before_.is_forcing || before_.yielded_to != MemberId(0) ||
                                  before_.stage == IdentityRecord::Stage::kRemoved || has_voided_ ||
                                  prepared_.abandons_writes;
    return !has_sign_of_loss &&
           ReadSalvage(prepared_.layout, options_.wal).log_end.value_or(LogEnd()).is_in_every_quorum;
  }

  /// Changes only the log in memory, because a rewrite of the WAL could lose the later entries in a crash.
  absl::Status VoidOwnRemoval(Index from) {
    std::vector<raft::Entry> tail;
    KVORUM_RETURN_IF_ERROR(
        raft::ForEachEntry(log(), from, log().LastIndex() + 1, [&](const raft::Entry& entry) {
          if (Removes(entry, start_.id)) {
            raft::Entry& of_nobody = tail.emplace_back(EntryOf(ConfChangeType::kRemoveNode, MemberId(0)));
            of_nobody.term = entry.term;
            of_nobody.index = entry.index;
          } else if (!tail.empty()) {
            tail.push_back(entry);
          }
          return absl::OkStatus();
        }));
    has_voided_ = !tail.empty();
    log().Append(std::move(tail));
    return absl::OkStatus();
  }

  /// Commits the whole log, followed by `entries`.
  absl::Status Append(std::vector<raft::Entry> entries, const Raise& raise) {
    if (raise) {
      hard_state_ = {.term = raft::Term(raise.Of(hard_state_.term.value())), .vote = {}, .commit = {}};
      entries.emplace_back();  // gives the snapshot an index and a term that no other state has
    }
    hard_state_.commit = log().LastIndex();
    for (raft::Entry& entry : entries) {
      entry.index = ++hard_state_.commit;
      entry.term = hard_state_.term;
    }
    const wal::Batch batch{.hard_state = hard_state_, .entries = entries};
    KVORUM_RETURN_IF_ERROR(prepared_.wal->Save(std::span(&batch, 1)));
    KVORUM_RETURN_IF_ERROR(prepared_.wal->Sync());
    log().Append(std::move(entries));
    log().SetHardState(hard_state_);
    return absl::OkStatus();
  }

  absl::Status Apply(const Raise& raise) {
    apply::Observer nobody;
    apply::State state({.local = start_.id,
                        .cluster = start_.cluster_id,
                        .max_learners = options_.max_learners,
                        .quota_bytes = -1,
                        .backend = &backend_,
                        .clock = options_.wal.clock,
                        .v2_clock = options_.wal.clock,
                        .logger = &logger_},
                       &nobody);
    KVORUM_RETURN_IF_ERROR(state.Open(log()));
    apply::EntryApplier applier(&state);
    KVORUM_RETURN_IF_ERROR(
        raft::ForEachEntry(log(), Index(backend_.applied().index + 1), log().LastIndex() + 1,
                           [&applier](const raft::Entry& entry) {
                             return applier.Apply(entry, [](apply::RequestId) { return false; }).status();
                           }));
    if (!IsAlone(state.cluster()))
      return absl::DataLossError(
          "--force-new-cluster: the other members cannot be removed from the database");
    return raise ? RaiseAndSnapshot(state, raise) : CommitAndWait(backend_);
  }

  absl::Status RaiseAndSnapshot(apply::State& state, Raise raise) {
    ++raise.floor;  // a restored member that has never run has just taken the floor from the term
    const int64_t revision = state.store().current_revision();
    backend_.BeginEntry();
    KVORUM_ASSIGN_OR_RETURN(const int64_t raised, RaiseRevisions(backend_, revision, raise, logger_));
    MarkCompacted(backend_, raised, logger_);
    state.times().Interrupt(revision);
    backend_.EndEntry(backend_.applied());
    KVORUM_RETURN_IF_ERROR(CommitAndWait(backend_));
    // The archive sees from a new origin that this history continues none of its timelines.
    prepared_.origin = fmt::format("{}{}, term {}{}{}", archive::kForcedOrigin, revision, hard_state_.term,
                                   archive::kRaisedTo, raised);
    KVORUM_RETURN_IF_ERROR(WriteOrigin(*options_.wal.env, prepared_.layout.member_dir, prepared_.origin));
    v2store::Store& v2 = state.v2().store();
    v2.SkipTo(raise.Of(v2.index()));
    return ReplaceLog(
        {.data = Bytes::Copy(v2.SaveView()->ToJson()),
         .metadata = {
             .conf_state = state.conf_state(), .index = hard_state_.commit, .term = hard_state_.term}});
  }

  /// The leader serves followers and the archive from the WAL, so the earlier entries must be gone.
  absl::Status ReplaceLog(raft::Snapshot snapshot) {
    const wal::SnapshotRecord record{.index = snapshot.metadata.index,
                                     .term = snapshot.metadata.term,
                                     .conf_state = snapshot.metadata.conf_state};
    KVORUM_RETURN_IF_ERROR(
        snap::Snapshotter(options_.wal.env, prepared_.layout.snap_dir, &logger_, nullptr).Save(snapshot));
    start_.log = std::make_unique<raft::MemoryStorage>();
    KVORUM_RETURN_IF_ERROR(log().ApplySnapshot(std::move(snapshot)));
    log().SetHardState(hard_state_);
    return prepared_.wal->RewritePlain(record, log());
  }

  const Options& options_;
  Logger& logger_;
  backend::Backend& backend_;
  Prepared& prepared_;
  member::StartState& start_;
  const IdentityRecord before_;
  raft::HardState hard_state_;
  bool has_voided_ = false;
};

}  // namespace

absl::Status ForceNewCluster(const Options& options, backend::Backend& backend, Prepared& prepared) {
  return ForcedStart(options, backend, prepared).Run();
}

}  // namespace kvorum::bootstrap
