#include "server/assembly/assembly.h"

#include "base/status.h"

namespace kvorum::server {

absl::Status Assembly::Open(const bootstrap::Options& bootstrap, bootstrap::Prepared prepared) {
  platform_.Hold(std::move(prepared.lock));
  const Platform::Threads threads = platform_.threads();
  member::Ports ports{.clock = &threads.raft->clock(),
                      .raft_executor = threads.raft,
                      .apply_executor = threads.apply,
                      .background_executor = threads.background,
                      .maintenance_executor = threads.maintenance,
                      .random = &platform_.raft_random(),
                      .logger = owner_.logger,
                      .metrics = owner_.metrics,
                      .on_fatal = owner_.on_fatal,
                      .on_removed = [this] {
                        removed_.store(true);
                        owner_.on_removed();
                      }};
  KVORUM_ASSIGN_OR_RETURN(ports.backend, platform_.OpenBackend(prepared));
  KVORUM_RETURN_IF_ERROR(bootstrap::Finish(bootstrap, *ports.backend, prepared));
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<archive::Target> archive, platform_.OpenArchive());
  // With an archive, the archiver removes the segments, once the archive has them.
  ports.log = platform_.OpenLog(prepared, archive == nullptr ? options_.keep_segments : 0);
  ports.snapshots = platform_.OpenSnapshots(prepared.layout);
  const Platform::Network network = platform_.OpenNetwork(prepared);
  ports.transport = network.transport;
  ports.calls = network.calls;
  OpenRecorder(prepared, std::move(archive));
  ports.history = recorder_.get();

  KVORUM_ASSIGN_OR_RETURN(member_, member::Member::Create(options_.member, ports, std::move(prepared.start)));
  maintenance_ = std::make_unique<maintenance::Maintenance>(
      options_.maintenance, maintenance::Maintenance::Ports{.member = member_.get(),
                                                            .executor = threads.maintenance,
                                                            .calls = network.calls,
                                                            .logger = owner_.logger,
                                                            .on_fatal = owner_.on_fatal,
                                                            .on_serving = owner_.on_serving,
                                                            .on_compact = owner_.on_compact});
  return absl::OkStatus();
}

void Assembly::OpenRecorder(const bootstrap::Prepared& prepared, std::unique_ptr<archive::Target> target) {
  Executor* const executor = platform_.threads().archive;
  recorder_ = std::make_unique<archive::Recorder>(&platform_.env(), prepared.layout.member_dir + "/moments",
                                                  owner_.logger, executor);
  if (target == nullptr) return;
  archive::ArchiverOptions options{
      .cluster = prepared.start.cluster_id,
      .wal_dir = prepared.layout.wal_dir,
      .keep_segments = options_.keep_segments,
      .base_interval = options_.archive_base_interval,
      .keep = options_.archive_keep,
      .keep_bytes = options_.archive_keep_bytes,
      .executor = executor,
      .clock = &executor->clock(),
      .env = &platform_.env(),
      .logger = owner_.logger,
      .metrics = owner_.metrics,
      .moments = &recorder_->moments(),
      .is_leader = [this] { return member_->status().is_leader; },
      .copy_state = [this](auto done) { member_->database().CopyState(std::move(done)); }};
  recorder_->SetArchiver(std::make_unique<archive::Archiver>(std::move(options), std::move(target)));
}

void Assembly::Start(absl::AnyInvocable<void()> ready) {
  maintenance_->Start([this, ready = std::move(ready)]() mutable {
    if (recorder_->archiver() != nullptr) recorder_->archiver()->Start();
    ready();
  });
}

void Assembly::Stop(absl::AnyInvocable<void()> done) {
  auto stop = [this, done = std::move(done)]() mutable {
    member_->Stop([this, done = std::move(done)]() mutable {
      recorder_->Finish();
      done();
    });
  };
  removed() ? stop() : maintenance_->HandOver(std::move(stop));
}

}  // namespace kvorum::server
