#include "operations/restore/new_cluster.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/await_status.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/hex.h"
#include "base/status.h"
#include "consensus/raft/codec.h"
#include "consensus/snap/snapshotter.h"
#include "consensus/wal/wal.h"
#include "fmt/format.h"
#include "operations/bootstrap/identify.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/restore/without_history.h"
#include "store/apply/revision_times.h"
#include "store/apply/v2_tree.h"
#include "store/cluster/missing_v2_keys.h"
#include "store/cluster/stored_settings.h"
#include "store/cluster/v2_store_json.h"
#include "store/mvcc/stored_revision.h"
#include "store/v2store/store.h"

namespace kvorum::restore {
namespace {

using backend::Bucket;
using cluster::Cluster;
using raft::Index;
using raft::NodeId;
using raft::Term;

constexpr Term kFirstTerm(1);

/// Rewrites the database with only its live records. Errors: ResourceExhausted if the copy might fill the
/// disk, which a running member may share.
absl::Status DropHistory(backend::Backend& database, const std::string& directory) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  if (!error && std::cmp_less(space.available, database.sizes().packed_bytes()))
    return absl::ResourceExhaustedError("the disk has no room for a copy of the database");
  KVORUM_ASSIGN_OR_RETURN(auto live, WithoutHistory(database.NewReadView()));
  return AwaitStatus([&](auto done) { database.Replace(std::move(live), database.applied(), done); });
}

}  // namespace

NewCluster::NewCluster(const RestoreOptions* options, const Ports* ports, const bootstrap::Raise& raise,
                       std::optional<RebuiltPoint> rebuilt, std::string v2_tree, uint64_t term)
    : options_(*options),
      env_(ports->env),
      logger_(ports->logger),
      clock_(ports->clock),
      rebuilt_(std::move(rebuilt)),
      v2_tree_(std::move(v2_tree)),
      old_term_(rebuilt_ ? rebuilt_->position.term : term),
      raise_(raise),
      defers_raise_(raise.floor != 0 && !options->all_members && options->initial_cluster.size() > 1),
      is_as_in_etcd_(!rebuilt_ && v2_tree_.empty() && !raise_) {
  // The old cluster may still be running. Unless the operator chose a token, derive one from the restored
  // point: the new cluster then gets new IDs, and every member's restore computes the same ones.
  const std::string token =
      rebuilt_ && options_.has_own_ids
          ? fmt::format("restored-{:x}-{}", rebuilt_->cluster.value(), rebuilt_->position.index)
          : options_.initial_cluster_token;
  std::vector<MemberId> ids;
  for (const auto& [name, urls] : options_.initial_cluster) {
    members_.push_back({.id = cluster::MemberIdOf(urls, token), .peer_urls = urls, .name = name});
    ids.push_back(members_.back().id);
  }
  std::ranges::sort(members_, {}, &cluster::Member::id);
  id_ = cluster::ClusterIdOf(std::move(ids));
  if (const std::optional<bootstrap::Place>& place = options_.place) {
    members_ = {{.id = place->id, .peer_urls = options_.advertise_peer_urls, .name = options_.name}};
    id_ = place->cluster;
  }
  if (rebuilt_ && options_.keeps_ids) {
    members_.front().id = rebuilt_->member;
    id_ = rebuilt_->cluster;
  }
  // With other data than etcd's, the log must not match that of a member which etcd has restored.
  position_ = rebuilt_ ? rebuilt_->position
                       : backend::AppliedPosition{.index = members_.size() + (is_as_in_etcd_ ? 0 : 1)};
  position_.term = std::max(position_.term, kFirstTerm.value());  // etcd 3.4 keeps none in its database
  const auto local = std::ranges::find(members_, options_.name, &cluster::Member::name);
  for (const cluster::Member& member : members_) {
    conf_state_.voters.emplace_back(member.id.value());
    KVORUM_LOG(logger_, kInfo, "added member", LogField::Id("cluster-id", id_.value()),
               LogField::Id("local-member-id", (local == members_.end() ? member : *local).id.value()),
               LogField::Id("added-peer-id", member.id.value()), {"added-peer-peer-urls", member.peer_urls});
  }
}

absl::Status NewCluster::Compress(backend::Backend& database, const std::string& directory) const {
  KVORUM_RETURN_IF_ERROR(AwaitStatus([&database](auto done) { database.Commit(done); }));
  KVORUM_ASSIGN_OR_RETURN(backend::CompressionChoice choice,
                          cluster::ReadCompressionChoice(*database.NewReadView()));
  choice.requested = options_.compression;
  choice.was_compressed = database.compression().is_enabled();
  if (!choice.was_compressed) choice.source_bytes = PlainBytes(database.sizes().in_use_bytes);
  // The setting, and the data for training dictionaries, are known only after the replay.
  if (rebuilt_ && backend::ShouldCompress(choice)) {
    database.compression().SetEnabled(true);
    database.SetQuota(choice.quota);
    // Without room for the copy, the database is merely larger than necessary.
    const absl::Status copied = raise_ ? DropHistory(database, directory)
                                       : AwaitStatus([&database](auto done) { database.Defragment(done); });
    if (!absl::IsResourceExhausted(copied)) KVORUM_RETURN_IF_ERROR(copied);
  }
  if (const StoredBytes bytes(database.sizes().in_use_bytes);
      choice.quota > StoredBytes(0) && bytes >= choice.quota) {
    KVORUM_LOG(logger_, kWarn,
               fmt::format("the restored database exceeds the quota, so writes will be refused; {}raise "
                           "--quota-backend-bytes",
                           database.compression().is_enabled() ? "" : "restore with --compression, or "),
               {"database-bytes", bytes.value()}, {"quota-bytes", choice.quota.value()});
  }
  return absl::OkStatus();
}

absl::Status NewCluster::Adapt(backend::Backend& database, const std::string& directory) {
  std::unique_ptr<backend::ReadView> view = database.NewReadView();
  KVORUM_ASSIGN_OR_RETURN(int64_t revision, mvcc::StoredRevision(*view));
  if (rebuilt_)
    revision = std::max(revision, rebuilt_->revision);  // a salvage may have erased the last records
  KVORUM_RETURN_IF_ERROR(ComputeOrigin(*view, revision));
  term_ = raise_ ? raise_.Of(std::max(old_term_, defers_raise_ ? static_cast<uint64_t>(revision) : 0))
                 : position_.term;
  database.BeginEntry();
  absl::Status reset = Reset(database, *view, revision);
  if (reset.ok()) reset = MoveRevision(database, revision);
  database.EndEntry(position_);
  view.reset();
  return reset.ok() ? Compress(database, directory) : reset;
}

/// Members form a cluster only if their origins are equal.
absl::Status NewCluster::ComputeOrigin(backend::ReadView& view, int64_t revision) {
  KVORUM_ASSIGN_OR_RETURN(origin_, bootstrap::DescribePoint(view, revision));
  const auto before = static_cast<uint64_t>(revision);
  if (raise_)
    origin_ += defers_raise_ ? ", raised at the start" : fmt::format(" plus {}", raise_.Of(before) - before);
  if (!v2_tree_.empty()) origin_ += fmt::format(" with v2 keys ({:08x})", Crc32c(0, v2_tree_));
  if (rebuilt_) origin_ += fmt::format(" at log entry {}", position_.index);
  return absl::OkStatus();
}

/// The single list of what a restore discards: all state about the old cluster's machines and about
/// operations that its operator had in progress.
absl::Status NewCluster::Reset(backend::Backend& database, backend::ReadView& view, int64_t revision) const {
  Cluster members(members_.front().id, id_, &database);
  for (const Bucket bucket : {Bucket::kAlarm, Bucket::kMembers, Bucket::kMembersRemoved}) {
    if (bucket == Bucket::kMembersRemoved && options_.keeps_ids) continue;
    KVORUM_RETURN_IF_ERROR(view.Scan(bucket, {}, {}, [&](std::string_view key, std::string_view) {
      database.Delete(bucket, key);
      const MemberId old(bucket == Bucket::kMembers && options_.keeps_ids ? ParseHex(key).value_or(0) : 0);
      if (old != MemberId(0) && old != members.local()) members.RemoveMember(old, Cluster::Persist::kYes);
      return true;
    }));
  }
  for (const cluster::Member& member : members_) members.AddMember(member, Cluster::Persist::kYes);
  if (defers_raise_) members.UseAbilities({std::string(cluster::kRaiseByTerm)}, 0);
  KVORUM_ASSIGN_OR_RETURN(const auto missing_v2_keys, view.Get(Bucket::kCluster, cluster::kMissingV2Key));
  if (missing_v2_keys == cluster::kV2KeysWithheld)
    KVORUM_LOG(logger_, kWarn,
               "the cluster's earlier v2 keys are gone, because the data came from etcd 3.6 or later");
  database.Delete(Bucket::kCluster, cluster::kMissingV2Key);
  KVORUM_ASSIGN_OR_RETURN(settings::Settings kept, cluster::ReadSettings(view, id_));
  kept = cluster::KeptByRestore(std::move(kept));
  if (options_.compression && options_.compression != settings::CompressionOf(kept))
    kept.values.erase(std::string(settings::kCompression));
  members.SetSettings(std::move(kept));
  // A member that first runs etcd or an older release would otherwise take the old cluster's ID later.
  KVORUM_ASSIGN_OR_RETURN(const auto history, view.Get(Bucket::kCluster, cluster::kHistoryKey));
  if (const std::optional<identity::HistoryId> parent = identity::ParseHistoryId(history.value_or("")))
    members.SetHistory(
        identity::HistoryAtStart({.replicated = *parent, .origin = origin_, .is_unused = true}));
  database.Put(Bucket::kMeta, "confState", Bytes::Copy(cluster::ToJson(conf_state_)));
  // The old cluster's history after this revision is unknown.
  apply::RevisionTimes times(&database);
  KVORUM_RETURN_IF_ERROR(times.Load(revision, nullptr));
  times.Interrupt(revision);
  return absl::OkStatus();
}

absl::Status NewCluster::MoveRevision(backend::Backend& database, int64_t revision) const {
  KVORUM_ASSIGN_OR_RETURN(
      const int64_t raised,
      bootstrap::RaiseRevisions(database, revision, defers_raise_ ? bootstrap::Raise() : raise_, logger_));
  KVORUM_CHECK(raised >= revision, "a restore lowers the revision from {} to {}", revision, raised);
  if (options_.mark_compacted || raise_) bootstrap::MarkCompacted(database, raised, logger_);
  return absl::OkStatus();
}

absl::Status NewCluster::WriteFiles(const std::string& name, const bootstrap::Layout& layout) const {
  const auto member = std::ranges::find(members_, name, &cluster::Member::name);
  KVORUM_CHECK(member != members_.end(), "the new cluster lacks the restored member");
  // The WAL makes the directory start, and the origin keeps members with other data apart.
  KVORUM_CHECK(!origin_.empty(), "the database is not that of the new cluster yet");
  const MemberId id = member->id;
  KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(layout.snap_dir));
  KVORUM_RETURN_IF_ERROR(bootstrap::WriteOrigin(env_, layout.member_dir, origin_));
  KVORUM_RETURN_IF_ERROR(WriteSnapshot(id, layout));
  return WriteLog(id, layout);
}

/// The v2 store with the new members, from which etcd 3.4 and 3.5 take the membership.
absl::StatusOr<std::string> NewCluster::SnapshotData(MemberId member_id) const {
  Cluster members(member_id, id_, nullptr);
  for (const cluster::Member& member : members_) members.AddMember(member, Cluster::Persist::kNo);
  std::string bare = cluster::V2StoreJson(members);
  if (is_as_in_etcd_) return bare;
  v2store::Store store(&clock_);
  KVORUM_RETURN_IF_ERROR(store.Recover(rebuilt_ ? rebuilt_->v2_tree : v2_tree_.empty() ? bare : v2_tree_));
  store.Delete("/0/members", /*dir=*/true, /*recursive=*/true);
  store.Delete("/0/removed_members", true, true);
  // Without v2 keys, the directory is as etcd's restore leaves it, and an older etcd can start from it.
  if (!store.HasUserKeys()) store.Delete("/0/version", false, false);
  for (const cluster::Member& member : members_) {
    const std::string folder = fmt::format("/0/members/{:x}", member.id.value());
    store.Set(folder + "/raftAttributes", false, cluster::RaftAttributesToJson(member), {});
    store.Set(folder + "/attributes", false, cluster::AttributesToJson({.name = member.name}), {});
  }
  store.Delete(apply::kV2RaisePath, false, false);
  if (defers_raise_) {
    store.Set(apply::kV2RaisePath, false, "", {});
  } else if (raise_) {
    // A snapshot without v2 keys lacks the index, which earlier recoveries have raised as much as the term.
    store.SkipTo(raise_.Of(std::max(store.index(), old_term_)));
  }
  return store.SaveView()->ToJson();
}

absl::Status NewCluster::WriteSnapshot(MemberId member_id, const bootstrap::Layout& layout) const {
  snap::Snapshotter files(&env_, layout.snap_dir, &logger_, nullptr);
  KVORUM_ASSIGN_OR_RETURN(const std::string data, SnapshotData(member_id));
  return files.Save(
      {.data = Bytes::Copy(data),
       .metadata = {
           .conf_state = conf_state_, .index = Index(position_.index), .term = Term(position_.term)}});
}

absl::Status NewCluster::WriteLog(MemberId member_id, const bootstrap::Layout& layout) const {
  std::vector<raft::Entry> entries;
  for (const cluster::Member& member : is_as_in_etcd_ ? members_ : std::vector<cluster::Member>()) {
    const raft::ConfChange change = {.node_id = NodeId(member.id.value()),
                                     .context = Bytes::Copy(cluster::ToJson(member))};
    entries.push_back({.type = raft::EntryType::kConfChange,
                       .term = kFirstTerm,
                       .index = Index(entries.size() + 1),
                       .data = Bytes::Copy(raft::Encode(change))});
  }
  const wal::Options options = {.env = &env_, .logger = &logger_, .clock = &clock_};
  KVORUM_ASSIGN_OR_RETURN(
      const auto log,
      wal::Wal::Create(layout.wal_dir, {.node_id = member_id.value(), .cluster_id = id_.value()}, options));
  const wal::SnapshotRecord record = {
      .index = Index(position_.index), .term = Term(position_.term), .conf_state = conf_state_};
  const wal::Batch batch = {.hard_state = {.term = Term(term_),
                                           .vote = NodeId(members_.front().id.value()),
                                           .commit = Index(position_.index)},
                            .entries = entries,
                            .snapshot = is_as_in_etcd_ ? nullptr : &record};
  KVORUM_RETURN_IF_ERROR(log->Save(std::span(&batch, 1)));
  if (is_as_in_etcd_) KVORUM_RETURN_IF_ERROR(log->SaveSnapshot(record));
  return log->Sync();
}

}  // namespace kvorum::restore
