#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/restore/restore.h"
#include "store/backend/backend.h"
#include "store/cluster/cluster.h"

namespace kvorum::restore {

/// A new cluster that starts from a backup. Determines the members and what is kept of the old cluster, and
/// writes the corresponding files.
class NewCluster {
 public:
  /// Borrows `options` and `ports`. With `rebuilt`, the Raft log continues from that point. Otherwise the log
  /// starts with entries that add the members, as after etcd's restore.
  NewCluster(const RestoreOptions* options, const Ports* ports, std::optional<RebuiltPoint> rebuilt);

  backend::AppliedPosition position() const { return position_; }
  /// Turns `database` into the database of the new cluster.
  absl::Status Adapt(backend::Backend& database);
  /// Writes all files except the database; the WAL comes last. REQUIRES: Adapt was called
  absl::Status WriteFiles(const std::string& name, const bootstrap::Layout& layout) const;

 private:
  absl::Status Compress(backend::Backend& database) const;
  absl::Status ComputeOrigin(backend::ReadView& view, int64_t revision);
  absl::Status Reset(backend::Backend& database, backend::ReadView& view, int64_t revision) const;
  /// A salvage that has lost keys always moves the revision, so that clients drop what they remember.
  uint64_t bump() const;
  void MoveRevision(backend::Backend& database, int64_t revision) const;
  absl::Status WriteSnapshot(MemberId member_id, const bootstrap::Layout& layout) const;
  absl::Status WriteLog(MemberId member_id, const bootstrap::Layout& layout) const;

  const RestoreOptions& options_;
  Env& env_;
  Logger& logger_;
  const Clock& clock_;
  const std::optional<RebuiltPoint> rebuilt_;
  std::vector<cluster::Member> members_;  ///< sorted by ID
  ClusterId id_;
  raft::ConfState conf_state_;
  backend::AppliedPosition position_;
  std::string origin_;
};

}  // namespace kvorum::restore
