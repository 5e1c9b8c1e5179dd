#include "cmd/kvorum/leave_for_etcd.h"

#include "base/status.h"
#include "cmd/kvorum/process.h"
#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/migrate.h"
#include "store/backend/database_file.h"
#include "store/bbolt/bbolt.h"

namespace kvorum::cmd {
namespace {

/// Converting this much takes about 4 s, and Talos allows 10.
constexpr uint64_t kMaxAutomaticBytes = uint64_t{256} << 20;

/// The conversion writes plain values, so those count.
bool IsTooLarge(const std::string& path) {
  if (PosixEnv().FileSize(path).value_or(0) > kMaxAutomaticBytes) return true;
  const auto file = backend::OpenDatabaseFile(path);
  if (!file.ok() || !(*file)->is_compressed_file()) return false;
  uint64_t bytes = 0;
  const auto count = [&bytes](std::string_view, std::string_view record) {
    bytes += record.size();
    return bytes <= kMaxAutomaticBytes;
  };
  (*file)->Scan(backend::Bucket::kKey, "", "", count).IgnoreError();  // the conversion reports corruption
  return bytes > kMaxAutomaticBytes;
}

/// A failed start of etcd leaves an empty database, which Kvorum's start has set aside.
bool EtcdWasTried(const bootstrap::Layout& layout) {
  const auto file =
      bbolt::OpenFile(fmt::format("{}/{}", layout.snap_dir, snap::kImportedDatabaseName), &NullLogger());
  if (!file.ok()) return false;
  const absl::StatusOr<backend::AppliedPosition> position = bbolt::PositionOf(**file);
  return position.ok() && position->index == 0;
}

}  // namespace

EtcdConversion EtcdConversionOf(const config::Config& config, const cluster::Cluster& cluster) {
  if (const cluster::Downgrade downgrade = cluster.downgrade(); downgrade.enabled)
    return {.version = downgrade.target_version, .is_requested = true};
  return {.version = config.leave_for_etcd ? cluster.version() : "",
          .is_requested = config.leave_for_etcd_given};
}

void LeaveForEtcd(const config::Config& config, const EtcdConversion& conversion, Logger& logger) {
  const std::string& target_version = conversion.version;
  const bootstrap::Layout layout = bootstrap::LayoutOf(config.data_dir, config.wal_dir);
  if (!conversion.is_requested && IsTooLarge(layout.backend_dir + "/data.mdb") && !EtcdWasTried(layout)) {
    KVORUM_LOG(logger, kInfo,
               "the database is too large to convert at each stop; run `etcdutl migrate` before starting "
               "etcd on this data directory",
               {"data-dir", config.data_dir},
               {"target-version", target_version.substr(0, target_version.rfind('.'))});
    return;
  }
  // Writing the whole database can exceed the service manager's stop timeout.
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
               {"downgrade-target", target_version}, {"error", left});
    return;
  }
  KVORUM_LOG(logger, kInfo,
             config.leave_for_etcd
                 ? "etcd can start from this data directory"
                 : "the cluster is being downgraded: etcd can start from this data directory",
             {"data-dir", config.data_dir}, {"downgrade-target", target_version});
}

}  // namespace kvorum::cmd
