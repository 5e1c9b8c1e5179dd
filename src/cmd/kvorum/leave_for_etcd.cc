#include "cmd/kvorum/leave_for_etcd.h"

#include "base/status.h"
#include "bootstrap/migrate.h"
#include "cmd/kvorum/process.h"

namespace kvorum::cmd {

std::string VersionToLeaveFor(const config::Config& config, const cluster::Cluster& cluster) {
  if (const cluster::Downgrade downgrade = cluster.downgrade(); downgrade.enabled)
    return downgrade.target_version;
  return config.leave_for_etcd ? cluster.version() : "";
}

void LeaveForEtcd(const config::Config& config, const std::string& target_version, Logger& logger) {
  // The whole database is written: longer than a service manager waits for the end of a process.
  NotifyServiceManager("EXTEND_TIMEOUT_USEC=900000000");
  const auto leave = [&]() -> absl::Status {
    KVORUM_ASSIGN_OR_RETURN(const bootstrap::Release release,
                            bootstrap::ReleaseFrom(target_version.substr(0, target_version.rfind('.'))));
    return bootstrap::Migrate({.data_dir = config.data_dir, .wal_dir = config.wal_dir, .target = release},
                              PosixEnv(), logger);
  };
  const absl::Status left = leave();
  if (!left.ok()) {
    KVORUM_LOG(logger, kWarn, "etcd cannot start from this data directory", {"data-dir", config.data_dir},
               {"downgrade-target", target_version}, {"error", std::string(left.message())});
    return;
  }
  KVORUM_LOG(logger, kInfo,
             config.leave_for_etcd
                 ? "etcd can start from this data directory"
                 : "the cluster is being downgraded: etcd can start from this data directory",
             {"data-dir", config.data_dir}, {"downgrade-target", target_version});
}

}  // namespace kvorum::cmd
