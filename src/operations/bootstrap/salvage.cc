#include "operations/bootstrap/salvage.h"

#include <algorithm>

#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "operations/bootstrap/follow.h"
#include "operations/bootstrap/rivals.h"
#include "store/backend/backend_format.h"
#include "store/backend/database_file.h"
#include "store/cluster/v2_store_json.h"

namespace kvorum::bootstrap {
namespace {

Salvage ReadDatabase(const Layout& layout, Env& env) {
  const std::string path = fmt::format("{}/{}", layout.backend_dir, backend::kDataFile);
  if (!env.Exists(path).value_or(false)) return {};
  const auto database = backend::OpenDatabaseFile(path);
  std::vector<cluster::Member> members;
  const auto take = [&members](std::string_view, std::string_view json) {
    if (auto member = cluster::MemberFromJson(json); member.ok()) members.push_back(*std::move(member));
    return true;
  };
  if (!database.ok() || !(*database)->Scan(backend::Bucket::kMembers, "", "", take).ok()) return {};
  const std::optional<std::string_view> history =
      (*database)->Get(backend::Bucket::kCluster, cluster::kHistoryKey).value_or(std::nullopt);
  return {.members = std::move(members),
          .history = identity::ParseHistoryId(history.value_or("")).value_or(identity::HistoryId())};
}

absl::StatusOr<cluster::Roster> RosterInFile(Env& env, const std::string& path) {
  const raft::Snapshot snapshot =
      snap::DecodeFile(env.ReadFile(path).value_or("")).value_or(raft::Snapshot());
  return cluster::RosterFromV2StoreJson(snapshot.data.view());
}

/// Uses the newest readable snapshot file.
std::vector<cluster::Member> MembersInSnapshots(const Layout& layout, Env& env) {
  std::vector<std::string> names = env.ListDirectory(layout.snap_dir).value_or(std::vector<std::string>());
  std::ranges::sort(names, std::greater());
  for (const std::string& name : names) {
    if (!name.ends_with(".snap")) continue;
    absl::StatusOr<cluster::Roster> roster = RosterInFile(env, fmt::format("{}/{}", layout.snap_dir, name));
    if (roster.ok() && !roster->members.empty()) return std::move(roster->members);
  }
  return {};
}

struct LoggedMembers {
  std::vector<cluster::Member> at_end{};
  bool needs_owner = false;  ///< see LogEnd::is_in_every_quorum
};

LoggedMembers MembersInLog(const Layout& layout, Env& env, const wal::SnapshotRecord& start,
                           const wal::Recovered& log) {
  cluster::Cluster cluster(MemberId(log.metadata.node_id), ClusterId(log.metadata.cluster_id), nullptr,
                           SIZE_MAX);
  if (start.index > raft::Index(0)) {
    const std::string path = fmt::format("{}/{}", layout.snap_dir, snap::FileName(start.term, start.index));
    const absl::StatusOr<cluster::Roster> roster = RosterInFile(env, path);
    if (!roster.ok()) return {};
    for (const cluster::Member& member : roster->members)
      cluster.AddMember(member, cluster::Cluster::Persist::kNo);
  }
  const auto needs_owner = [&cluster] {
    return cluster.Find(cluster.local()) &&
           !IsQuorum(cluster.members(), [&cluster](MemberId id) { return id != cluster.local(); });
  };
  bool has_needed_owner = true;
  for (const raft::Entry& entry : log.entries) {
    if (entry.type == raft::EntryType::kNormal) continue;
    if (entry.index > log.hard_state.commit) has_needed_owner = has_needed_owner && needs_owner();
    FollowConfChange(entry, &cluster).IgnoreError();
  }
  return {.at_end = cluster.members(), .needs_owner = has_needed_owner && needs_owner()};
}

Salvage ReadDatabaseAndLog(const Layout& layout, const wal::Options& options) {
  Salvage salvage = ReadDatabase(layout, *options.env);
  const auto snapshots = wal::ValidSnapshots(layout.wal_dir, options);
  if (!snapshots.ok() || snapshots->empty()) return salvage;
  const wal::SnapshotRecord& start = *std::ranges::max_element(*snapshots, {}, &wal::SnapshotRecord::index);
  const absl::StatusOr<wal::Recovered> log =
      wal::ReadOnly(layout.wal_dir, start, options, wal::EntryData::kLeaveOnDisk);
  if (!log.ok()) return salvage;
  raft::EntryId last{.term = start.term, .index = start.index};
  if (!log->entries.empty()) last = {.term = log->entries.back().term, .index = log->entries.back().index};
  salvage.owner = log->metadata;
  salvage.log = {std::max(log->hard_state.term, last.term), last};
  auto [members, needs_owner] = MembersInLog(layout, *options.env, start, *log);
  const auto votes_as_expected = [self = MemberId(log->metadata.node_id)](const cluster::Member& member) {
    return member.votes() == (member.id == self);
  };
  salvage.log_end = {.index = last.index,
                     .is_only_voter = !members.empty() && std::ranges::all_of(members, votes_as_expected),
                     .is_in_every_quorum = needs_owner};
  if (salvage.members.empty()) salvage.members = std::move(members);
  return salvage;
}

}  // namespace

Salvage ReadSalvage(const Layout& layout, const wal::Options& options) {
  Salvage salvage = ReadDatabaseAndLog(layout, options);
  if (salvage.members.empty()) salvage.members = MembersInSnapshots(layout, *options.env);
  return salvage;
}

absl::StatusOr<Restorer> FindUnusedRestore(const Layout& layout, const wal::Options& options) {
  absl::StatusOr<std::vector<std::string>> names = options.env->ListDirectory(layout.snap_dir);
  if (absl::IsNotFound(names.status())) return Restorer::kNone;
  if (!names.ok()) return names.status();
  if (std::ranges::contains(*names, snap::kEtcdDatabaseName)) {
    // etcd's tools write a WAL that ends in term 1, which has no leader.
    const auto log = ReadDatabaseAndLog(layout, options).log;
    return log && log->term == raft::Term(1) ? Restorer::kEtcd : Restorer::kNone;
  }
  // Kvorum's tools write one snapshot file, at which the WAL ends.
  const auto none_has_served = [](const std::vector<cluster::Member>& members) {
    return !members.empty() && std::ranges::all_of(members, [](const cluster::Member& member) {
      return member.client_urls.empty();
    });
  };
  std::erase_if(*names, [](const std::string& name) { return !name.ends_with(".snap"); });
  if (names->size() != 1 || !none_has_served(MembersInSnapshots(layout, *options.env)) ||
      !none_has_served(ReadDatabase(layout, *options.env).members))
    return Restorer::kNone;
  const auto log = ReadDatabaseAndLog(layout, options).log;
  return log && snap::FileName(log->min_log_end.term, log->min_log_end.index) == names->front()
             ? Restorer::kKvorum
             : Restorer::kNone;
}

}  // namespace kvorum::bootstrap
