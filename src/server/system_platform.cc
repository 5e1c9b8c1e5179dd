#include "server/system_platform.h"

#include <limits>
#include <utility>

#include "base/await_status.h"
#include "base/status.h"
#include "node/peer/calls.h"
#include "operations/bootstrap/shadow_directory.h"
#include "server/member_tls.h"
#include "server/settings.h"
#include "store/backend/lmdb_backend.h"
#include "store/cluster/stored_settings.h"

namespace kvorum::server {
namespace {

constexpr uint64_t kMaxMegabytes = uint64_t{1} << 40;
constexpr size_t kMaxMetricsBytes = size_t{16} << 20;

std::chrono::nanoseconds DialTimeout(const config::Config& config) {
  return std::chrono::seconds(1) + std::chrono::milliseconds(config.election_timeout_ms);
}

}  // namespace

SystemPlatform::SystemPlatform(Parts parts)
    : parts_(std::move(parts)),
      config_(*parts_.config),
      random_(SystemEntropy()),
      client_(parts_.peer_loop, {.dial_timeout = DialTimeout(config_),
                                 .max_idle_connections = 8 * http::kMaxCallsPerLane,
                                 .tls = parts_.peer_tls,
                                 .shares_handshakes = true}) {
  const auto add = [this](std::shared_ptr<const http::TlsContext> tls) {
    metrics_clients_.emplace_back(parts_.peer_loop,
                                  http::ClientOptions{.dial_timeout = DialTimeout(config_),
                                                      .max_idle_connections = 0,
                                                      .max_response_bytes = kMaxMetricsBytes,
                                                      .tls = std::move(tls)});
  };
  if (parts_.client_tls != nullptr) add(parts_.client_tls);
  // TLS by the join secret works only between Kvorum members.
  add(EncryptsBySecret(config_) ? nullptr : parts_.peer_tls);
}

std::unique_ptr<member::PeerCalls> SystemPlatform::NewCalls(ClusterId cluster) {
  std::vector<http::Client*> for_client_urls;
  for (http::Client& client : metrics_clients_) for_client_urls.push_back(&client);
  return peer::NewCalls(&client_, parts_.logger, cluster, parts_.join_secrets, std::move(for_client_urls));
}

void SystemPlatform::StopClients() {
  client_.Stop();
  for (http::Client& client : metrics_clients_) client.Stop();
}

Platform::Threads SystemPlatform::threads() {
  return {.raft = parts_.peer_loop,
          .apply = &apply_,
          .background = &background_,
          .maintenance = &maintenance_,
          .archive = &archive_};
}

absl::StatusOr<backend::Backend*> SystemPlatform::OpenBackend(const bootstrap::Prepared& prepared,
                                                              BackendHooks hooks) {
  backend::LmdbOptions options;
  options.directory = prepared.layout.backend_dir;
  if (config_.backend_batch_interval > config::Duration(0)) {
    options.batch_interval = config_.backend_batch_interval;
  } else {
    options.small_batch_delay = std::chrono::milliseconds(400);
  }
  if (config_.backend_batch_limit > 0) {
    options.batch_limit_writes = static_cast<uint64_t>(config_.backend_batch_limit);
  }
  // The other half is for LMDB's dirty pages. A commit takes at most half of the buffers, and a record can
  // take twice its size in pages.
  options.buffer_limit_bytes =
      DynamicLimit([budget = BudgetOf(config_)] { return budget.write_buffer_bytes() / 2; });
  options.map_size_bytes = MapSize(config_);
  // A forgotten flag must not let the next defragmentation make the database larger than its quota.
  if (config_.compression_requested || prepared.compressed_before) options.compression = true;
  options.lock_in_memory = config_.memory_mlock;
  options.logger = parts_.logger;
  options.metrics = parts_.metrics;
  options.on_corruption = std::move(hooks.on_corruption);
  options.on_failure = std::move(hooks.on_failure);

  KVORUM_ASSIGN_OR_RETURN(backend_, backend::OpenLmdbBackend(std::move(options)));
  KVORUM_LOG(*parts_.logger, kInfo, "restore consistentIndex", {"index", backend_->applied().index});
  // A database that is rebuilt from the WAL, or restored from an older copy, lacks the mark.
  if (prepared.wal_is_compressed && !backend_->compressed_wal_mark().is_set())
    KVORUM_RETURN_IF_ERROR(
        AwaitStatus([this](auto done) { backend_->compressed_wal_mark().Set(true, done); }));
  // A failed defragmentation leaves the database unchanged.
  if (const absl::Status defragmented = DefragmentAtStart(); !defragmented.ok()) {
    KVORUM_LOG(*parts_.logger, kWarn, "starting without the defragmentation, which failed",
               {"error", defragmented});
  }
  return backend_.get();
}

absl::Status SystemPlatform::DefragmentAtStart() {
  if (config_.bootstrap_defrag_threshold_megabytes == 0) return absl::OkStatus();
  KVORUM_RETURN_IF_ERROR(cluster::FollowStoredSettings(*backend_));
  const backend::Sizes sizes = backend_->sizes();
  const int64_t freeable = sizes.reclaimable_bytes();
  const uint64_t threshold = std::min(config_.bootstrap_defrag_threshold_megabytes, kMaxMegabytes) << 20;
  if (freeable < static_cast<int64_t>(threshold)) {
    KVORUM_LOG(*parts_.logger, kInfo, "Skipping defragmentation",
               {"current-db-size-bytes", sizes.total_bytes},
               {"current-db-size-in-use-bytes", sizes.in_use_bytes}, {"freeable-bytes", freeable},
               {"bootstrap-defrag-threshold-bytes", threshold});
    return absl::OkStatus();
  }
  return AwaitStatus([this](auto done) { backend_->Defragment(done); });
}

absl::StatusOr<std::unique_ptr<archive::Target>> SystemPlatform::OpenArchive() {
  return OpenArchiveTarget(config_);
}

wal::LogStorage* SystemPlatform::OpenLog(bootstrap::Prepared& prepared, size_t keep_segments) {
  log_ = std::make_unique<wal::LogWriter>(std::move(prepared.wal), prepared.layout.wal_dir, keep_segments,
                                          WalOptions(config_, parts_.logger, parts_.metrics));
  return log_.get();
}

member::SnapshotStorage* SystemPlatform::OpenSnapshots(const bootstrap::Prepared& prepared) {
  snapshots_ =
      std::make_unique<SnapshotFiles>(&env(), prepared.layout.snap_dir, config_.max_snapshots,
                                      prepared.start.log->FirstIndex() - 1, parts_.logger, parts_.metrics);
  return snapshots_.get();
}

Platform::Network SystemPlatform::OpenNetwork(const bootstrap::Prepared& prepared) {
  peer::TransportOptions options;
  options.local = prepared.start.id;
  options.cluster = prepared.start.cluster_id;
  options.advertise_peer_urls = config::Texts(config_.initial_advertise_peer_urls);
  options.has_join = !config_.join.empty();
  options.dial_timeout = DialTimeout(config_);
  options.tls = parts_.peer_tls;
  options.snap_dir = prepared.layout.snap_dir;
  options.map_size_bytes = MapSize(config_);
  options.stores_compressed = [backend = backend_.get()] { return backend->compression().is_enabled(); };
  options.min_dictionary_epoch = [backend = backend_.get()] {
    return backend->compression().newest_dictionary().min_epoch;
  };
  options.memory = BudgetOf(config_);
  options.env = &PosixEnv();
  options.loop = parts_.peer_loop;
  options.logger = parts_.logger;
  options.metrics = parts_.metrics;
  // The leader would send its whole database again and again.
  if (config_.is_shadow()) {
    options.on_disk_full = [this](absl::Status full) {
      const absl::Status recorded =
          bootstrap::RecordLackOfSpace(BootstrapOptions(config_, parts_.logger, nullptr));
      if (!recorded.ok())
        KVORUM_LOG(*parts_.logger, kWarn, "failed to record the lack of space", {"error", recorded});
      parts_.on_fatal(std::move(full));
    };
  }
  transport_ = peer::Transport::Create(options);
  calls_ = NewCalls(options.cluster);
  return {.transport = transport_.get(), .calls = calls_.get()};
}

void SystemPlatform::StopThreads() {
  if (transport_ != nullptr) transport_->Stop();
  if (log_ != nullptr) {
    log_->Stop();
    backend_->LogReaches(std::numeric_limits<uint64_t>::max());
  }
  if (snapshots_ != nullptr) snapshots_->Stop();
  for (ThreadExecutor* thread : {&maintenance_, &apply_, &background_, &archive_}) thread->Stop();
}

}  // namespace kvorum::server
