#include "cmd/kvorumutl/defragment.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/await_status.h"
#include "base/status.h"
#include "cmd/kvorumutl/file_owner.h"
#include "consensus/snap/snapshotter.h"
#include "fmt/format.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/etcd_database.h"
#include "store/backend/backend_format.h"
#include "store/backend/compressed_record.h"
#include "store/backend/lmdb_backend.h"
#include "store/bbolt/bbolt.h"
#include "store/cluster/stored_settings.h"

namespace kvorum::utl {
namespace {

absl::Status DefragmentBbolt(const std::string& path, Env& env, Logger& logger) {
  // Takes the same lock as etcd.
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const absl::Cleanup unlock = [descriptor] { close(descriptor); };
  if (descriptor >= 0 && flock(descriptor, LOCK_EX | LOCK_NB) != 0)
    return absl::UnavailableError(fmt::format("{} is in use by another process", path));
  flock(descriptor, LOCK_SH);  // keeps etcd out, and lets the reader in
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<backend::ReadView> view, bbolt::OpenFile(path, &logger));
  KVORUM_ASSIGN_OR_RETURN(const backend::AppliedPosition position, bbolt::PositionOf(*view));
  return bootstrap::WriteEtcdDatabase(env, path, std::move(view), position);
}

absl::Status DefragmentLmdb(const std::string& directory, uint64_t bytes, std::optional<bool> compression,
                            Logger& logger) {
  KVORUM_ASSIGN_OR_RETURN(
      const auto database,
      backend::OpenLmdbBackend({.directory = directory,
                                .map_size_bytes = std::max(backend::LmdbOptions::MapSizeFor(bytes),
                                                           2 * backend::CompressedRecord::kMaxRatio * bytes),
                                .compression = compression,
                                .logger = &logger}));
  if (!compression) KVORUM_RETURN_IF_ERROR(cluster::FollowStoredSettings(*database));
  absl::Status status = AwaitStatus([&](auto done) { database->Defragment(done); });
  status.Update(database->Close());
  return status;
}

}  // namespace

absl::Status Defragment(const std::string& data_dir, std::optional<bool> compression, Env& env,
                        Logger& logger) {
  const bootstrap::Layout layout = bootstrap::LayoutOf(data_dir, "");
  const std::string etcd_path = fmt::format("{}/{}", layout.snap_dir, snap::kEtcdDatabaseName);
  KVORUM_ASSIGN_OR_RETURN(const bool is_etcd, env.Exists(etcd_path));
  const std::string path = is_etcd ? etcd_path : fmt::format("{}/{}", layout.backend_dir, backend::kDataFile);
  struct stat before{};
  if (stat(path.c_str(), &before) != 0)
    return absl::NotFoundError(fmt::format("{} is not a data directory: it has no database", data_dir));
  const FileOwner owner(data_dir, logger);
  KVORUM_ASSIGN_OR_RETURN(const auto lock, bootstrap::TakeLock(env, layout));
  if (is_etcd) return DefragmentBbolt(path, env, logger);
  return DefragmentLmdb(layout.backend_dir, static_cast<uint64_t>(before.st_size), compression, logger);
}

}  // namespace kvorum::utl
