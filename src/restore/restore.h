#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "bootstrap/bootstrap.h"
#include "restore/point.h"
#include "restore/snapshot_file.h"

namespace kvorum::restore {

struct RestoreOptions {
  Source source;  ///< a snapshot file, unless there is a `goal`
  std::optional<archive::Goal> goal;
  /// Each member of `initial_cluster` gets a directory of its name, in `data_dir` and in `wal_dir`.
  bool all_members = false;
  std::string data_dir;
  std::string wal_dir;  ///< empty: inside of data_dir
  std::string name;
  std::map<std::string, std::vector<std::string>> initial_cluster;
  std::string initial_cluster_token;
  bool has_own_ids = false;  ///< with `goal`: the token is made of the point that is restored
  std::vector<std::string> advertise_peer_urls;
  SumCheck sum_check = SumCheck::kRequired;
  /// How far the revision goes beyond the snapshot's, so that none that clients have seen comes again.
  uint64_t bump_revision = 0;
  int64_t bump_to = 0;  ///< a revision below this one goes here instead
  /// Everything up to the last revision is compacted, so that watchers and caches begin anew.
  bool mark_compacted = false;
  bool compression = false;  ///< of the new database
  /// In place of `initial_cluster`: the cluster that --join has agreed on. The member's notes are kept.
  std::optional<bootstrap::Place> place{};
};

/// "a=http://x,a=http://y,b=http://z": the URLs of each name. InvalidArgument where a part has no name.
absl::StatusOr<std::map<std::string, std::vector<std::string>>> ParseInitialCluster(std::string_view text);

/// Makes the data directory of one member, or all, of a new cluster that begins with the keys of a snapshot
/// file, ours or etcd's (docs/reference/wal-and-snap.md, "Restoring a snapshot"): the database with the
/// members of the new cluster, a log that adds them, and a snapshot that both meet in. The log is written
/// last: what was left unfinished does not start. Errors: AlreadyExists where there is something already;
/// those of the configuration and the file.
absl::Status Restore(const RestoreOptions& options, const Ports& ports);

}  // namespace kvorum::restore
