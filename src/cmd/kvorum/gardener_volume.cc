#include "cmd/kvorum/gardener_volume.h"

#include <filesystem>

#include "base/status.h"
#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "operations/bootstrap/bootstrap.h"
#include "store/backend/backend_format.h"

namespace kvorum::cmd {

absl::Status CheckIsNoGardenerVolume(const config::Config& config, Env& env) {
  const std::string marker = (std::filesystem::path(config.data_dir) / "../safe_guard").lexically_normal();
  // If the parent directory is unusable, the start reports that.
  if (!env.Exists(marker).value_or(false)) return absl::OkStatus();
  const bootstrap::Layout layout = bootstrap::LayoutOf(config.data_dir, config.wal_dir);
  KVORUM_ASSIGN_OR_RETURN(const bool is_etcds,
                          env.Exists(fmt::format("{}/{}", layout.snap_dir, snap::kEtcdDatabaseName)));
  KVORUM_ASSIGN_OR_RETURN(const bool is_converted,
                          env.Exists(fmt::format("{}/{}", layout.backend_dir, backend::kDataFile)));
  if (is_converted && !is_etcds) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("{0} shows that Gardener's etcd-backup-restore manages this volume, and that tool deletes "
                  "a data directory of Kvorum. Keep etcd here, or remove the tool and then delete {0}",
                  marker));
}

}  // namespace kvorum::cmd
