#include "bootstrap/salvage.h"

#include <algorithm>

#include "backend/backend_format.h"
#include "backend/database_file.h"
#include "bootstrap/follow.h"
#include "cluster/v2_store_json.h"
#include "fmt/format.h"
#include "snap/snapshotter.h"

namespace kvorum::bootstrap {
namespace {

std::vector<cluster::Member> MembersInDatabase(const Layout& layout, Env& env) {
  const std::string path = fmt::format("{}/{}", layout.backend_dir, backend::kDataFile);
  if (!env.Exists(path)) return {};
  const auto database = backend::OpenDatabaseFile(path);
  std::vector<cluster::Member> members;
  const auto take = [&members](std::string_view, std::string_view json) {
    if (auto member = cluster::MemberFromJson(json); member.ok()) members.push_back(*std::move(member));
    return true;
  };
  if (!database.ok() || !(*database)->Scan(backend::Bucket::kMembers, "", "", take).ok()) return {};
  return members;
}

std::vector<cluster::Member> MembersInLog(const Layout& layout, Env& env, const wal::SnapshotRecord& start,
                                          const wal::Recovered& log) {
  cluster::Cluster cluster(MemberId(log.metadata.node_id), ClusterId(log.metadata.cluster_id), nullptr,
                           SIZE_MAX);
  if (start.index > raft::Index(0)) {
    const std::string path = fmt::format("{}/{}", layout.snap_dir, snap::FileName(start.term, start.index));
    const raft::Snapshot snapshot =
        snap::DecodeFile(env.ReadFile(path).value_or("")).value_or(raft::Snapshot());
    const absl::StatusOr<cluster::Roster> roster = cluster::RosterFromV2StoreJson(snapshot.data.view());
    if (!roster.ok()) return {};
    for (const cluster::Member& member : roster->members)
      cluster.AddMember(member, cluster::Cluster::Persist::kNo);
  }
  for (const raft::Entry& entry : log.entries) FollowConfChange(entry, &cluster).IgnoreError();
  return cluster.members();
}

}  // namespace

Salvage ReadSalvage(const Layout& layout, const wal::Options& options) {
  Salvage salvage{.members = MembersInDatabase(layout, *options.env)};
  const auto snapshots = wal::ValidSnapshots(layout.wal_dir, options);
  if (!snapshots.ok() || snapshots->empty()) return salvage;
  const wal::SnapshotRecord& start = *std::ranges::max_element(*snapshots, {}, &wal::SnapshotRecord::index);
  const absl::StatusOr<wal::Recovered> log = wal::ReadOnly(layout.wal_dir, start, options);
  if (!log.ok()) return salvage;
  raft::EntryId last{.term = start.term, .index = start.index};
  if (!log->entries.empty()) last = {.term = log->entries.back().term, .index = log->entries.back().index};
  salvage.owner = log->metadata;
  salvage.log = {std::max(log->hard_state.term, last.term), last};
  if (salvage.members.empty()) salvage.members = MembersInLog(layout, *options.env, start, *log);
  return salvage;
}

}  // namespace kvorum::bootstrap
