#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/restore/point.h"
#include "operations/restore/snapshot_file.h"

namespace kvorum::restore {

struct RestoreOptions {
  Source source;  ///< a snapshot file, unless there is a `goal`
  std::optional<archive::Goal> goal;
  /// Creates one directory per member of `initial_cluster`, named after the member, in `data_dir` and
  /// `wal_dir`.
  bool all_members = false;
  std::string data_dir;
  std::string wal_dir;  ///< empty: inside of data_dir
  std::string name;
  std::map<std::string, std::vector<std::string>> initial_cluster;
  std::string initial_cluster_token;
  bool has_own_ids = false;  ///< with `goal`: derive the cluster token from the restored point
  std::vector<std::string> advertise_peer_urls;
  SumCheck sum_check = SumCheck::kRequired;
  /// --bump-revision, which raises the numbers by this amount instead of by bootstrap::Raise::ByTime.
  std::optional<uint64_t> bump = 0;
  int64_t archived_revision = 0;  ///< of another archive than the source; see bootstrap::Raise::archived
  /// Marks all revisions up to the last one as compacted, so that watchers and caches start over.
  bool mark_compacted = false;
  /// Whether the new database compresses values; by default, as the source did.
  std::optional<bool> compression{};
  /// With `goal`: copies what is intact of a corrupt database, and reports the rest to `on_salvaged`.
  std::optional<Uncertain> salvage{};
  std::function<void(const Losses&)> on_salvaged{};
  /// Replaces `initial_cluster` with the cluster that --join has agreed on. The identity file is kept.
  std::optional<bootstrap::Place> place{};
  /// With `goal`, a data directory as the source, and a single member: keeps the IDs of the source's member
  /// and cluster, and records the other members as removed. A forced start of the result then has the same
  /// effect on those members as a forced start of the source.
  bool keeps_ids = false;

  bool raises() const { return bump != 0; }
};

/// Parses "a=http://x,a=http://y,b=http://z" into the URLs of each name. Errors: InvalidArgument if a part
/// lacks a name or a URL.
absl::StatusOr<std::map<std::string, std::vector<std::string>>> ParseInitialCluster(std::string_view text);

/// Creates the data directory for one member, or for all members, of a new cluster that starts with the keys
/// of a Kvorum or etcd snapshot file (docs/internals/etcd/wal-and-snap.md, "Restoring a snapshot"). The
/// directory gets a database with the new members, a WAL that adds them, and a snapshot that matches both.
/// The WAL is written last, so no member can start from an unfinished restore. Errors: AlreadyExists if the
/// directory is not empty; errors in the configuration or the file.
absl::Status Restore(const RestoreOptions& options, const Ports& ports);

}  // namespace kvorum::restore
