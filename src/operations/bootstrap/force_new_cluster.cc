#include "operations/bootstrap/force_new_cluster.h"

#include <algorithm>
#include <utility>

#include "base/manual.h"
#include "base/status.h"
#include "consensus/raft/codec.h"
#include "fmt/format.h"
#include "node/recovery/forced_start.h"
#include "operations/bootstrap/follow.h"
#include "operations/bootstrap/identify.h"
#include "operations/bootstrap/identity_file.h"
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

raft::Entry EntryOf(ConfChangeType type, MemberId id, std::string_view context) {
  const raft::ConfChange change{
      .type = type, .node_id = raft::NodeId(id.value()), .context = Bytes::Copy(context)};
  return {.type = raft::EntryType::kConfChange, .data = Bytes::Copy(raft::Encode(change))};
}

/// The entries that leave nobody but `self`; without terms and indexes.
std::vector<raft::Entry> TakingOthersOut(const Cluster& cluster, const cluster::Member& self) {
  std::vector<raft::Entry> entries;
  const std::optional<cluster::Member> known = cluster.Find(self.id);
  if (!known) {
    entries.push_back(EntryOf(ConfChangeType::kAddNode, self.id, cluster::ToJson(self)));
  } else if (known->role == cluster::Role::kLearner) {
    entries.push_back(EntryOf(ConfChangeType::kAddNode, self.id,
                              cluster::ToJson(cluster::ChangeContext{.member = self, .is_promote = true})));
  }
  for (const cluster::Member& member : cluster.members()) {
    if (member.id != self.id) entries.push_back(EntryOf(ConfChangeType::kRemoveNode, member.id, {}));
  }
  return entries;
}

absl::Status WriteMembership(backend::Backend& backend, const Cluster& before, const cluster::Member& self) {
  Cluster after(before.local(), before.id(), &backend);
  KVORUM_RETURN_IF_ERROR(after.Load());
  for (const cluster::Member& member : before.members()) {
    if (member.id != self.id) after.RemoveMember(member.id, Cluster::Persist::kYes);
  }
  after.AddMember(self, Cluster::Persist::kYes);
  return CommitAndWait(backend);
}

/// Where the log ends for the forced cluster; `cluster` becomes the membership there. A member that is alone
/// has agreed to whatever it wrote down.
absl::StatusOr<Index> FindCommit(const raft::MemoryStorage& log, Index applied, Index logged_commit,
                                 Cluster* cluster) {
  Index commit = applied;
  while (commit < log.LastIndex()) {
    if (commit >= logged_commit && !IsAlone(*cluster)) break;
    KVORUM_ASSIGN_OR_RETURN(const std::vector<raft::Entry> entries,
                            log.Entries(commit + 1, log.LastIndex() + 1, uint64_t{1} << 20));
    for (const raft::Entry& entry : entries) {
      if (commit >= logged_commit && !IsAlone(*cluster)) break;
      KVORUM_RETURN_IF_ERROR(FollowConfChange(entry, cluster));
      commit = entry.index;
    }
  }
  return commit;
}

}  // namespace

absl::Status ForceNewCluster(const Options& options, backend::Backend& backend, Prepared& prepared) {
  member::StartState& start = prepared.start;
  raft::MemoryStorage& log = *start.log;
  const Index applied(backend.applied().index);
  if (applied > log.LastIndex() || applied + 1 < log.FirstIndex()) {
    return absl::DataLossError(
        fmt::format("the database is at log index {}, but the WAL has entries {} to {}", applied,
                    log.FirstIndex(), log.LastIndex()));
  }
  KVORUM_ASSIGN_OR_RETURN(raft::Storage::InitialState initial, log.GetInitialState());
  Cluster cluster(start.id, start.cluster_id, &backend);
  KVORUM_RETURN_IF_ERROR(cluster.Load());
  KVORUM_ASSIGN_OR_RETURN(const Index commit, FindCommit(log, applied, initial.hard_state.commit, &cluster));
  if (cluster.IsRemoved(start.id)) {
    return apply::RemovedError();
  }

  const Index last = log.LastIndex();
  if (commit < last) {
    KVORUM_LOG(*options.wal.logger, kInfo, "discarding uncommitted WAL entries",
               {"commit-index", commit.value()},
               {"number-of-discarded-entries", last.value() - commit.value()});
  }
  // An interrupted attempt may have removed the others already.
  const bool removes_members = !IsOnlyStartedMember(cluster) || prepared.record->Get().is_forcing;
  if (!IsAlone(cluster)) {
    cluster::Member self = cluster.Find(start.id).value_or(
        cluster::Member{.id = start.id, .peer_urls = options.advertise_peer_urls});
    self.role = cluster::Role::kVoter;
    std::vector<raft::Entry> entries = TakingOthersOut(cluster, self);
    Index index = commit;
    for (raft::Entry& entry : entries) {
      entry.index = ++index;
      entry.term = initial.hard_state.term;
    }
    initial.hard_state.commit = index;
    const wal::Batch batch{.hard_state = initial.hard_state, .entries = entries};
    KVORUM_RETURN_IF_ERROR(prepared.record->Update([](IdentityRecord& record) { record.is_forcing = true; }));
    KVORUM_RETURN_IF_ERROR(prepared.wal->Save(std::span(&batch, 1)));
    KVORUM_RETURN_IF_ERROR(prepared.wal->Sync());
    log.Append(std::move(entries));
    log.SetHardState(initial.hard_state);
    // A database without a past gets its members from the log alone.
    if (applied > Index(0)) KVORUM_RETURN_IF_ERROR(WriteMembership(backend, cluster, self));
  }
  // The member writes the new ID to the Raft log once it leads.
  start.history = recovery::ForcedHistory(start.history, removes_members, options.entropy() | 1);
  KVORUM_LOG(*options.wal.logger, kInfo, "forcing restart member",
             LogField::Id("cluster-id", start.cluster_id.value()),
             LogField::Id("local-member-id", start.id.value()),
             {"commit-index", initial.hard_state.commit.value()});
  KVORUM_LOG(
      *options.wal.logger, kWarn,
      "recent writes may be missing, even if they were acknowledged: the forced cluster continues from "
      "this member's data alone. See " +
          InManual("Disaster recovery", "guide/disaster-recovery.md"),
      {"last-kept-index", commit.value()});
  return absl::OkStatus();
}

}  // namespace kvorum::bootstrap
