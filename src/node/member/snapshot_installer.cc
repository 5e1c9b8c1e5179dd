#include "node/member/snapshot_installer.h"

#include <utility>

namespace kvorum::member {

void SnapshotInstaller::Run(raft::Snapshot snapshot, absl::AnyInvocable<void(absl::Status)> done) {
  const raft::Index index = snapshot.metadata.index;
  KVORUM_LOG(*ports_.logger, kInfo, "applying snapshot",
             {"current-applied-index", parts_.shared->applied.load()},
             {"incoming-leader-snapshot-index", index.value()},
             {"incoming-leader-snapshot-term", snapshot.metadata.term.value()});
  auto job = std::make_shared<Job>(
      Job{.snapshot = std::move(snapshot), .done = std::move(done), .start = ports_.clock->Now()});
  parts_.metrics->snapshot_apply_in_progress.Set(1);
  parts_.shared->installing.store(true);
  parts_.compactor->Pause();
  ports_.snapshots->OpenDatabase(
      index, [this, job](absl::StatusOr<std::unique_ptr<backend::ReadView>> database) mutable {
        ports_.apply_executor->Post([this, job, database = std::move(database)]() mutable {
          Replace(std::move(job), std::move(database));
        });
      });
}

void SnapshotInstaller::Replace(std::shared_ptr<Job> job,
                                absl::StatusOr<std::unique_ptr<backend::ReadView>> database) {
  if (!database.ok()) return job->done(database.status());
  const raft::SnapshotMetadata& metadata = job->snapshot.metadata;
  const backend::AppliedPosition position{.index = metadata.index.value(), .term = metadata.term.value()};
  parts_.state->store().BeginReload();
  ports_.backend->Replace(*std::move(database), position, [this, job](absl::Status status) {
    ports_.apply_executor->Post(
        [this, job, status = std::move(status)]() mutable { TakeOver(job, std::move(status)); });
  });
}

void SnapshotInstaller::TakeOver(const std::shared_ptr<Job>& job, absl::Status status) {
  if (status.ok()) status = parts_.state->Reload(job->snapshot);
  if (status.ok()) {
    const uint64_t index = job->snapshot.metadata.index.value();
    parts_.shared->applied_term.store(job->snapshot.metadata.term.value(), std::memory_order_relaxed);
    parts_.shared->applied.store(index, std::memory_order_release);
    ports_.snapshots->ReleaseDatabases(job->snapshot.metadata.index);
    parts_.compactor->Resume();
    parts_.metrics->snapshot_apply_in_progress.Set(0);
    parts_.shared->installing.store(false);
    KVORUM_LOG(*ports_.logger, kInfo, "applied snapshot", {"snapshot-index", index},
               {"current-revision", parts_.state->store().current_revision()},
               {"took", ports_.clock->Now() - job->start});
  }
  job->done(std::move(status));
}

}  // namespace kvorum::member
