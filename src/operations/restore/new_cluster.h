#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/raise.h"
#include "operations/restore/restore.h"
#include "store/backend/backend.h"
#include "store/cluster/cluster.h"

namespace kvorum::restore {

/// A new cluster that starts from a backup. Determines the members and what is kept of the old cluster, and
/// writes the corresponding files.
class NewCluster {
 public:
  /// Borrows `options` and `ports`. With `rebuilt`, the Raft log continues from that point. Otherwise the log
  /// starts anew, and `v2_tree` and `term` come from the snapshot file.
  NewCluster(const RestoreOptions* options, const Ports* ports, const bootstrap::Raise& raise,
             std::optional<RebuiltPoint> rebuilt, std::string v2_tree = "", uint64_t term = 0);

  backend::AppliedPosition position() const { return position_; }
  /// Turns `database`, which is in `directory`, into the database of the new cluster.
  absl::Status Adapt(backend::Backend& database, const std::string& directory);
  /// Writes all files except the database; the WAL comes last. REQUIRES: Adapt was called
  absl::Status WriteFiles(const std::string& name, const bootstrap::Layout& layout) const;

 private:
  absl::Status Compress(backend::Backend& database, const std::string& directory) const;
  absl::Status ComputeOrigin(backend::ReadView& view, int64_t revision);
  absl::Status Reset(backend::Backend& database, backend::ReadView& view, int64_t revision) const;
  absl::Status MoveRevision(backend::Backend& database, int64_t revision) const;
  absl::StatusOr<std::string> SnapshotData(MemberId member_id) const;
  absl::Status WriteSnapshot(MemberId member_id, const bootstrap::Layout& layout) const;
  absl::Status WriteLog(MemberId member_id, const bootstrap::Layout& layout) const;

  const RestoreOptions& options_;
  Env& env_;
  Logger& logger_;
  const Clock& clock_;
  const std::optional<RebuiltPoint> rebuilt_;
  const std::string v2_tree_;
  const uint64_t old_term_;
  const bootstrap::Raise raise_;
  /// Other members are restored by other runs, whose clocks differ. Only the term is then raised here, and
  /// the first entry raises the other numbers (cluster::kRaiseByTerm).
  const bool defers_raise_;
  /// The data is what etcd's restore would give, so members that etcd has restored may be in the cluster. The
  /// log then has etcd's entries, which add the members. Otherwise the log has only a snapshot.
  const bool is_as_in_etcd_;
  std::vector<cluster::Member> members_;  ///< sorted by ID
  ClusterId id_;
  raft::ConfState conf_state_;
  backend::AppliedPosition position_;
  std::string origin_;
  uint64_t term_ = 0;  ///< the first hard state has this term
};

}  // namespace kvorum::restore
