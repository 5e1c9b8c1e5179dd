#include "server/snapshot_files.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "operations/bootstrap/received_database.h"

namespace kvorum::server {

SnapshotFiles::SnapshotFiles(Env* env, const std::string& directory, size_t keep, raft::Index recorded,
                             Logger* logger, metrics::Registry* metrics)
    : directory_(directory),
      logger_(logger),
      keep_(keep),
      recorded_(recorded),
      snapshotter_(env, directory, logger, metrics) {}

void SnapshotFiles::Save(raft::Snapshot snapshot, absl::AnyInvocable<void(absl::Status)> done) {
  executor_.Post([this, snapshot = std::move(snapshot), done = std::move(done)]() mutable {
    if (const absl::Status purged = snapshotter_.Purge(keep_, recorded_); !purged.ok()) {
      KVORUM_LOG(*logger_, kWarn, "failed to purge snap files", {"error", purged});
    }
    done(snapshotter_.Save(snapshot));
  });
}

void SnapshotFiles::OpenDatabase(
    raft::Index index, absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<backend::ReadView>>)> done) {
  executor_.Post([this, index, done = std::move(done)]() mutable {
    auto database =
        bootstrap::OpenReceivedDatabase(fmt::format("{}/{}", directory_, snap::DatabaseName(index)), logger_);
    done(database.ok() ? bootstrap::WithoutEtcdsHistoryId(*std::move(database)) : database.status());
  });
}

void SnapshotFiles::ReleaseDatabases(raft::Index index) {
  executor_.Post([this, index] {
    recorded_ = std::max(recorded_, index);
    snapshotter_.ReleaseDatabases(index).IgnoreError();
  });
}

}  // namespace kvorum::server
