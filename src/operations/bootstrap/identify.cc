#include "operations/bootstrap/identify.h"

#include <algorithm>
#include <utility>

#include "absl/synchronization/notification.h"
#include "base/crc32c.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/bootstrap/identity_file.h"
#include "store/cluster/stored_settings.h"
#include "store/mvcc/record_format.h"
#include "store/mvcc/stored_revision.h"

namespace kvorum::bootstrap {
namespace {

bool HasServed(const cluster::Member& member) { return !member.client_urls.empty(); }

/// A directory that was copied to another member's machine would run under the original member's ID.
absl::Status CheckOwner(const Options& options, const cluster::Cluster& cluster) {
  const std::optional<cluster::Member> owner = cluster.Find(cluster.local());
  if (options.join || !owner) return absl::OkStatus();
  for (const cluster::Member& other : cluster.members()) {
    const bool is_described = other.name == options.name &&
                              std::ranges::is_permutation(other.peer_urls, options.advertise_peer_urls);
    if (!is_described || other.name == owner->name) continue;
    return absl::FailedPreconditionError(fmt::format(
        "the data directory {} belongs to member {} ({:x}), but --name and --initial-advertise-peer-urls are "
        "those of member {} ({:x}). If {} has lost its data, start it with an empty data directory and "
        "--initial-cluster-state=existing",
        options.data_dir, owner->name, owner->id.value(), other.name, other.id.value(), other.name));
  }
  return absl::OkStatus();
}

/// The restore of etcd 3.4 leaves the client URLs of the old members in the database. Every restore by etcd
/// writes a WAL that ends in term 1, which has no leader.
identity::StoredHistory ReadUse(const std::vector<cluster::Member>& members, MemberId self,
                                raft::Term last_term) {
  const auto own = std::ranges::find(members, self, &cluster::Member::id);
  return {.is_unused =
              !members.empty() && (last_term == raft::Term(1) || std::ranges::none_of(members, HasServed)),
          .has_served = own != members.end() && HasServed(*own)};
}

/// Empty if the database has no keys.
absl::StatusOr<std::string> PointOfKeys(backend::Backend& backend) {
  const std::unique_ptr<backend::ReadView> view = backend.NewReadView();
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, mvcc::StoredRevision(*view));
  return revision > 1 ? DescribePoint(*view, revision) : std::string();
}

/// A member that bootstraps alone has nobody to agree with.
identity::HistoryId FirstHistory(const Options& options, size_t initial_members) {
  if (initial_members == 1 && options.entropy) return {.value = options.entropy() | 1};
  return {.is_new = true};
}

}  // namespace

identity::HistoryId HistoryOf(const Salvage& salvage, const std::string& origin) {
  if (!salvage.owner || !salvage.log) return {};
  identity::StoredHistory stored =
      ReadUse(salvage.members, MemberId(salvage.owner->node_id), salvage.log->min_log_end.term);
  stored.replicated = salvage.history;
  stored.origin = origin;
  return identity::HistoryAtStart(stored);
}

absl::Status IdentifyDirectory(const Options& options, backend::Backend& backend, Prepared& prepared) {
  cluster::Cluster cluster(prepared.start.id, prepared.start.cluster_id, &backend);
  KVORUM_RETURN_IF_ERROR(cluster.Load());
  if (!prepared.forces) KVORUM_RETURN_IF_ERROR(CheckOwner(options, cluster));
  const raft::MemoryStorage& log = *prepared.start.log;
  const raft::Term last_term = log.GetTerm(log.LastIndex()).value_or(raft::Term());
  identity::StoredHistory stored = ReadUse(cluster.members(), cluster.local(), last_term);
  if (last_term == raft::Term(1)) {
    KVORUM_ASSIGN_OR_RETURN(stored.restored_point, PointOfKeys(backend));
  }
  stored.recorded = prepared.record->Get().history;
  if (const size_t initial = prepared.start.bootstrap_members.size(); initial > 0 && stored.recorded.empty())
    stored.recorded = FirstHistory(options, initial);
  stored.replicated = cluster.history();
  stored.origin = prepared.origin;
  stored.is_unused = stored.is_unused && !prepared.is_being_repaired;
  const identity::HistoryId& history = prepared.start.history = identity::HistoryAtStart(stored);
  if (!history.is_pending() || !stored.is_unused || history == stored.replicated) return absl::OkStatus();
  cluster.SetHistory(history);
  // etcd's tools copy all settings.
  if (settings::Settings kept = cluster::KeptByRestore(cluster.settings()); kept != cluster.settings())
    cluster.SetSettings(std::move(kept));
  return CommitAndWait(backend);
}

absl::StatusOr<std::string> DescribePoint(backend::ReadView& view, int64_t revision) {
  uint32_t sum = 0;
  KVORUM_RETURN_IF_ERROR(view.Scan(backend::Bucket::kKey, mvcc::RevisionKey({.main = revision}).view(), {},
                                   [&sum](std::string_view, std::string_view value) {
                                     sum = Crc32c(sum, value);
                                     return true;
                                   }));
  return fmt::format("revision {} ({:08x})", revision, sum);
}

absl::Status CommitAndWait(backend::Backend& backend) {
  absl::Notification committed;
  absl::Status result;
  backend.Commit([&](absl::Status status) {
    result = std::move(status);
    committed.Notify();
  });
  committed.WaitForNotification();
  return result;
}

}  // namespace kvorum::bootstrap
