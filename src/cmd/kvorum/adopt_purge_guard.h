#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/config/config.h"

namespace kvorum::cmd {

/// `apt purge etcd-server` deletes /var/lib/etcd. This class renames an adopted data directory out of that
/// folder, and leaves a link at the old path, so that the service's settings stay valid and etcd never finds
/// an empty directory. If a rename cannot protect all data, apt is made to keep the package instead. No data
/// is ever copied.
class PurgeGuard {
 public:
  /// `root` is the mount point of another system, or empty. `config` has absolute directories.
  PurgeGuard(std::string root, const std::string& service, const config::Config& config);

  /// What Install would do, as a sentence. Empty if the data is safe from a purge.
  std::string Plan() const;
  /// Returns what was done, in the same form. REQUIRES: the service is stopped
  absl::StatusOr<std::string> Install() const;
  /// Undoes Install, also an interrupted one. REQUIRES: the service is stopped
  absl::Status Remove() const;

 private:
  bool IsExposed() const;
  /// Whether a purge would delete what `path` names.
  bool IsPurged(const std::string& path) const;
  bool CanRename() const;
  bool IsRenamed() const;
  absl::Status Rename() const;
  absl::Status WriteDropIn() const;
  absl::Status HoldPackage() const;

  // Paths on the target system, without `root_`.
  const std::string root_;
  const std::string service_;
  const std::string data_dir_;
  const std::string wal_dir_;  // empty if the WAL is in the data directory
  const std::string new_dir_;
  const std::string drop_in_;
  const std::string apt_hook_;
};

}  // namespace kvorum::cmd
