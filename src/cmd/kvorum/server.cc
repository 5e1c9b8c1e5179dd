#include "cmd/kvorum/server.h"

#include <unistd.h>

#include <atomic>
#include <limits>

#include "absl/synchronization/notification.h"
#include "api/admin/handlers.h"
#include "api/gateway/gateway.h"
#include "api/v2/handler.h"
#include "api/v2/open_keys_warning.h"
#include "api/v3/services.h"
#include "archive/recorder.h"
#include "backend/lmdb_backend.h"
#include "base/cpu_limit.h"
#include "base/random.h"
#include "base/status.h"
#include "base/thread_executor.h"
#include "base/wire.h"
#include "bootstrap/bootstrap.h"
#include "cmd/kvorum/initial_cluster.h"
#include "cmd/kvorum/listeners.h"
#include "cmd/kvorum/login.h"
#include "cmd/kvorum/member_tls.h"
#include "cmd/kvorum/process.h"
#include "cmd/kvorum/snapshot_files.h"
#include "cmd/kvorum/startup_log.h"
#include "cmd/kvorum/watchdog.h"
#include "config/flag_table.h"
#include "console/pages.h"
#include "console/reporter.h"
#include "fmt/ranges.h"
#include "grpc/server.h"
#include "http/client/client.h"
#include "maintenance/maintenance.h"
#include "member/member.h"
#include "peer/calls.h"
#include "peer/peer_handler.h"
#include "peer/transport.h"
#include "proxy/grpc/proxy.h"
#include "wal/log_writer.h"

namespace kvorum::cmd {
namespace {

/// How long running exchanges may take at a stop; streams that never end are closed then.
constexpr std::chrono::seconds kShutdownGrace(1);

/// How long host names of peer URLs may take to be known.
constexpr std::chrono::seconds kResolvePatience(30);

/// As in etcd. With much less, an I/O thread would do nothing but report progress.
constexpr config::Duration kMinProgressInterval = std::chrono::milliseconds(100);

constexpr int64_t kDefaultQuotaBytes = int64_t{2} << 30;
/// What the database may grow to where no quota holds it.
constexpr uint64_t kUnlimitedMapBytes = uint64_t{1} << 42;
constexpr uint64_t kMaxMegabytes = uint64_t{1} << 40;

/// Nothing that was not acknowledged may be from now on: ends the process at once.
[[noreturn]] void DieOf(const absl::Status& failure, Logger& logger) {
  KVORUM_LOG(logger, kFatal, "storage failed", {"error", std::string(failure.message())});
  _exit(1);
}

template <typename T>
T OrDefault(T value, T fallback) {
  return value == T{} ? fallback : value;
}

/// Address space for the database file: four times the quota. The file may be twice as long as what is
/// counted, and a full one can still be compacted and defragmented.
uint64_t MapSize(const config::Config& config) {
  const int64_t quota = OrDefault(config.quota_backend_bytes, kDefaultQuotaBytes);
  if (quota < 0) return kUnlimitedMapBytes;
  return std::min(4 * static_cast<uint64_t>(quota), kUnlimitedMapBytes);
}

size_t IoThreads(const config::Config& config) {
  if (config.io_threads > 0) return config.io_threads;
  return CpuLimit();
}

std::chrono::nanoseconds DialTimeout(const config::Config& config) {
  return std::chrono::seconds(1) + std::chrono::milliseconds(config.election_timeout_ms);
}

size_t MaxLearners(const config::Config& config) {
  return static_cast<size_t>(std::max<int64_t>(config.max_learners, 0));
}

bootstrap::Options BootstrapOptions(const config::Config& config, Logger* logger,
                                    metrics::Registry* metrics) {
  bootstrap::Options options;
  options.name = config.name;
  options.data_dir = config.data_dir;
  options.wal_dir = config.wal_dir;
  options.initial_cluster_state = config.initial_cluster_state == "existing"
                                      ? bootstrap::ClusterState::kExisting
                                      : bootstrap::ClusterState::kNew;
  options.advertise_peer_urls = config::Texts(config.initial_advertise_peer_urls);
  options.force_new_cluster = config.force_new_cluster;
  options.max_learners = MaxLearners(config);
  options.resolve = [deadline = SystemClock().Now() + kResolvePatience](const std::string& host) {
    return ResolveHostUntil(host, deadline);
  };
  options.wal.env = &PosixEnv();
  options.wal.logger = logger;
  options.wal.metrics = metrics;
  options.wal.unsafe_no_fsync = config.unsafe_no_fsync;
  return options;
}

constexpr uint64_t kMaxTokenSeconds = 100 * 365 * 24 * 3600ull;

member::MemberOptions MemberOptions(const config::Config& config) {
  member::MemberOptions options;
  options.name = config.name;
  options.advertise_client_urls = config::Texts(config.advertise_client_urls);
  options.heartbeat_interval = std::chrono::milliseconds(config.heartbeat_interval_ms);
  options.election_timeout = std::chrono::milliseconds(config.election_timeout_ms);
  options.initial_election_tick_advance = config.initial_election_tick_advance;
  options.pre_vote = config.pre_vote;
  options.strict_reconfig_check = config.strict_reconfig_check;
  options.max_learners = MaxLearners(config);
  if (!config.cluster_version_limit.empty()) options.release = config.cluster_version_limit + ".0";
  for (const std::string& name : config.disable_abilities) options.abilities.erase(name);
  options.snapshot_count = config.snapshot_count;
  options.snapshot_catchup_entries = config.snapshot_catchup_entries;
  options.max_request_bytes = config.max_request_bytes;
  options.quota_bytes = OrDefault(config.quota_backend_bytes, kDefaultQuotaBytes);
  if (config.compaction_batch_limit > 0) {
    options.compaction_batch_limit = static_cast<size_t>(config.compaction_batch_limit);
  }
  options.compaction_sleep_interval =
      OrDefault(config.compaction_sleep_interval, options.compaction_sleep_interval);
  options.priority_requests = config.Gate("PriorityRequest");
  if (config.auth_token_ttl_seconds > 0) {
    options.auth_token_ttl = std::chrono::seconds(std::min(config.auth_token_ttl_seconds, kMaxTokenSeconds));
  }
  options.warning_apply_duration = OrDefault(config.warning_apply_duration, options.warning_apply_duration);
  return options;
}

maintenance::Options MaintenanceOptions(const config::Config& config) {
  const config::Retention retention = *config::AutoCompaction(config);
  maintenance::Options options;
  options.retention = {.period = retention.period, .revisions = retention.revisions};
  options.downgrade_check_time = config.downgrade_check_time;
  options.initial_corrupt_check = config.Gate("InitialCorruptCheck");
  options.corrupt_check_time = config.corrupt_check_time;
  if (config.Gate("CompactHashCheck")) options.compact_hash_check_time = config.compact_hash_check_time;
  return options;
}

absl::Status CheckAbilities(const config::Config& config) {
  const cluster::Abilities known = cluster::KnownAbilities();
  for (const std::string& name : config.disable_abilities) {
    if (known.contains(name)) continue;
    return absl::InvalidArgumentError(fmt::format(
        "--disable-abilities: there is no \"{}\"; this release has {}", name, fmt::join(known, ", ")));
  }
  return absl::OkStatus();
}

void AddFeatureMetrics(const config::Config& config, metrics::Registry* metrics) {
  auto& family = metrics->NewGaugeFamily("etcd_server_feature_enabled",
                                         "Whether or not a feature is enabled. 1 is enabled, 0 is not.",
                                         {"name", "stage"});
  for (const auto& [gate, on] : config.feature_gates) {
    family.With({gate, std::string(config::StageOfGate(gate))}).Set(on ? 1 : 0);
  }
}

/// Of the URLs of tokens; empty: none are made.
std::string DiscoveryScheme(const config::Config& config) {
  if (!config.serve_discovery || config.listen_client_urls.empty()) return "";
  return config.listen_client_urls[0].IsSecure() ? "https" : "http";
}

class ServerImpl final : public Server {
 public:
  ServerImpl(const config::Config& config, ProcessTls tls, JsonLogger* logger,
             std::vector<std::string> arguments)
      : config_(config),
        tls_(std::move(tls)),
        logger_(*logger),
        json_logger_(logger),
        arguments_(std::move(arguments)),
        loops_(IoThreads(config)),
        peer_loops_(1, "peer-io"),
        listeners_(config, tls_, &loops_, &peer_loops_, logger),
        random_(SystemEntropy()),
        client_(&peer_loops_.at(0), {.dial_timeout = DialTimeout(config), .tls = tls_.peers.client}) {}

  ~ServerImpl() override { StopExecutors(); }

  absl::Status Bring();
  void Stop() override;
  bool removed() const override { return removed_.load(); }
  std::string downgrade_target() const override {
    const cluster::Downgrade downgrade = member_->cluster().downgrade();
    return downgrade.enabled ? downgrade.target_version : "";
  }

 private:
  absl::Status OpenStorage();
  absl::Status OpenBackend();
  absl::Status DefragmentAtStart();
  void MakeTransport();
  absl::Status MakeMember();
  bool HasOthers();
  void MakeServices();
  absl::Status OpenArchive();
  void Serve();
  void StopExecutors();
  /// Those that never wait for a disk.
  std::vector<Executor*> QuickExecutors();

  // Constant after construction.
  const config::Config& config_;
  const ProcessTls tls_;
  Logger& logger_;
  JsonLogger* const json_logger_;
  const std::vector<std::string> arguments_;

  std::optional<Watchdog> watchdog_;  // before the executors that run its task

  // In the order in which they are made; what stands later uses what stands before.
  metrics::Registry metrics_;
  http::LoopGroup loops_;
  http::LoopGroup peer_loops_;  // of other members alone: no client's request stands before a heartbeat
  Listeners listeners_;
  Random random_;  // used by the consensus core only
  http::Client client_;
  std::unique_ptr<member::PeerCalls> calls_;
  ThreadExecutor raft_executor_{"raft"};  // of a member that starts alone
  ThreadExecutor apply_executor_{"apply"};
  ThreadExecutor background_executor_{"background"};
  ThreadExecutor health_executor_{"health"};  // waits for nothing and nobody
  ThreadExecutor archive_executor_{"archive"};
  bootstrap::Prepared prepared_;
  std::unique_ptr<backend::Backend> backend_;
  std::unique_ptr<wal::LogWriter> log_;
  std::unique_ptr<SnapshotFiles> snapshots_;
  std::unique_ptr<archive::Recorder> recorder_;
  std::unique_ptr<peer::Transport> transport_;
  std::unique_ptr<member::Member> member_;
  std::unique_ptr<maintenance::Maintenance> maintenance_;
  std::unique_ptr<auth::JwtTokens> jwt_;             // null: tokens are of another type
  std::unique_ptr<api_v3::UserLimits> user_limits_;  // null: none
  std::unique_ptr<JsonLogger> audit_logger_;
  std::optional<api_v3::AuditLog> audit_;
  std::optional<api_v2::OpenKeysWarning> open_keys_warning_;
  std::unique_ptr<api_v3::Services> services_;
  std::unique_ptr<grpc::Server> grpc_;
  std::unique_ptr<grpc::HealthService> health_;
  std::unique_ptr<http::Handler> gateway_;
  std::unique_ptr<console::Reporter> reporter_;
  std::unique_ptr<http::Handler> console_pages_;
  ThreadExecutor password_executor_{"v2-password"};
  std::unique_ptr<http::Handler> v2_handler_;
  std::unique_ptr<http::Handler> client_handler_;
  std::unique_ptr<http::Handler> metrics_handler_;
  std::unique_ptr<http::Handler> admin_peer_handler_;
  std::unique_ptr<http::Handler> calls_handler_;
  std::unique_ptr<http::Handler> peer_handler_;

  std::atomic<bool> removed_{false};
};

absl::Status ServerImpl::OpenBackend() {
  KVORUM_ASSIGN_OR_RETURN(jwt_, LoadJwt(config_, logger_));
  if (!config_.auth_limits.empty()) {
    KVORUM_ASSIGN_OR_RETURN(user_limits_, api_v3::UserLimits::Parse(config_.auth_limits, &SystemClock()));
  }
  KVORUM_ASSIGN_OR_RETURN(audit_logger_, OpenAuditLog(config_, config_.data_dir));
  if (audit_logger_ != nullptr) {
    using enum api_v3::AuditLog::Scope;
    audit_.emplace(audit_logger_.get(), config_.audit_log == "all" ? kAll : kChanges);
  }
  backend::LmdbOptions options;
  options.directory = prepared_.layout.backend_dir;
  if (config_.backend_batch_interval > config::Duration(0))
    options.batch_interval = config_.backend_batch_interval;
  if (config_.backend_batch_limit > 0) {
    options.batch_limit_writes = static_cast<uint64_t>(config_.backend_batch_limit);
  }
  options.map_size_bytes = std::max(options.map_size_bytes, MapSize(config_));
  options.lock_in_memory = config_.memory_mlock;
  options.logger = &logger_;
  options.metrics = &metrics_;
  options.on_failure = [this](const absl::Status& failure) { DieOf(failure, logger_); };

  KVORUM_ASSIGN_OR_RETURN(backend_, backend::OpenLmdbBackend(std::move(options)));
  KVORUM_LOG(logger_, kInfo, "restore consistentIndex", {"index", backend_->applied().index});
  return DefragmentAtStart();
}

absl::Status ServerImpl::DefragmentAtStart() {
  if (config_.bootstrap_defrag_threshold_megabytes == 0) return absl::OkStatus();
  const backend::Sizes sizes = backend_->sizes();
  const int64_t freeable = sizes.total_bytes - sizes.in_use_bytes;
  const uint64_t threshold = std::min(config_.bootstrap_defrag_threshold_megabytes, kMaxMegabytes) << 20;
  if (freeable < static_cast<int64_t>(threshold)) {
    KVORUM_LOG(logger_, kInfo, "Skipping defragmentation", {"current-db-size-bytes", sizes.total_bytes},
               {"current-db-size-in-use-bytes", sizes.in_use_bytes}, {"freeable-bytes", freeable},
               {"bootstrap-defrag-threshold-bytes", threshold});
    return absl::OkStatus();
  }
  absl::Notification finished;
  absl::Status result;
  backend_->Defragment([&](absl::Status status) {
    result = std::move(status);
    finished.Notify();
  });
  finished.WaitForNotification();
  return result;
}

absl::Status ServerImpl::OpenStorage() {
  bootstrap::Options options = BootstrapOptions(config_, &logger_, &metrics_);
  const std::unique_ptr<member::PeerCalls> first_calls = peer::NewCalls(&client_, &logger_);
  options.calls = first_calls.get();
  {
    // Others may let it wait for long, or without end.
    const StopAtOnce stop([this](int signal) {
      KVORUM_LOG(logger_, kInfo, "received signal; shutting down", {"signal", SignalName(signal)});
      json_logger_->Flush();
    });
    KVORUM_RETURN_IF_ERROR(SetFirstMembers(config_, &peer_loops_.at(0), &logger_, &options));
    KVORUM_ASSIGN_OR_RETURN(prepared_, bootstrap::Prepare(options));
  }
  WarnOfOpenDirectories(config_, logger_);
  LogStarting(config_, prepared_.initialized, logger_);
  KVORUM_RETURN_IF_ERROR(OpenBackend());
  KVORUM_RETURN_IF_ERROR(bootstrap::Finish(options, *backend_, prepared_));
  // With an archive it is the archiver who removes segments: those that the archive has.
  const size_t keep_segments = config_.archive.empty() ? config_.max_wals : 0;
  log_ = std::make_unique<wal::LogWriter>(std::move(prepared_.wal), prepared_.layout.wal_dir, keep_segments,
                                          options.wal);
  recorder_ = std::make_unique<archive::Recorder>(&PosixEnv(), prepared_.layout.member_dir + "/moments",
                                                  &logger_, &archive_executor_);
  KVORUM_RETURN_IF_ERROR(OpenArchive());
  snapshots_ = std::make_unique<SnapshotFiles>(&PosixEnv(), prepared_.layout.snap_dir, config_.max_snapshots,
                                               &logger_, &metrics_);
  return absl::OkStatus();
}

absl::Status ServerImpl::OpenArchive() {
  if (config_.archive.empty()) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(auto target, archive::OpenTarget(config_.archive, &PosixEnv()));
  archive::ArchiverOptions options;
  options.cluster = prepared_.start.cluster_id;
  options.wal_dir = prepared_.layout.wal_dir;
  options.keep_segments = config_.max_wals;
  options.base_interval = config_.archive_base_interval;
  options.keep = config_.archive_keep;
  options.keep_bytes = config_.archive_keep_bytes;
  options.executor = &archive_executor_;
  options.clock = &SystemClock();
  options.env = &PosixEnv();
  options.logger = &logger_;
  options.metrics = &metrics_;
  options.moments = &recorder_->moments();
  options.is_leader = [this] { return member_->status().is_leader; };
  options.copy_state = [this](auto done) { member_->database().CopyState(std::move(done)); };
  recorder_->SetArchiver(std::make_unique<archive::Archiver>(std::move(options), std::move(target)));
  return absl::OkStatus();
}

void ServerImpl::MakeTransport() {
  peer::TransportOptions options;
  options.local = prepared_.start.id;
  options.cluster = prepared_.start.cluster_id;
  options.advertise_peer_urls = config::Texts(config_.initial_advertise_peer_urls);
  options.dial_timeout = DialTimeout(config_);
  options.tls = tls_.peers.client;
  options.snap_dir = prepared_.layout.snap_dir;
  options.map_size_bytes = std::max(options.map_size_bytes, MapSize(config_));
  options.env = &PosixEnv();
  options.loop = &peer_loops_.at(0);
  options.logger = &logger_;
  options.metrics = &metrics_;
  transport_ = peer::Transport::Create(options);
  calls_ = peer::NewCalls(&client_, &logger_, options.cluster);
}

bool ServerImpl::HasOthers() {
  if (prepared_.start.bootstrap_members.size() > 1 || !prepared_.start.known_members.empty()) return true;
  int members = 0;
  const absl::Status scanned =
      backend_->NewReadView()->Scan(backend::Bucket::kMembers, "", "",
                                    [&members](std::string_view, std::string_view) { return ++members < 2; });
  return scanned.ok() && members > 1;
}

absl::Status ServerImpl::MakeMember() {
  member::Ports ports;
  ports.clock = &SystemClock();
  // With others the core runs where their messages come and go: no thread is woken for a message. Alone it
  // has a thread that may wait for the disk.
  member::MemberOptions options = MemberOptions(config_);
  options.core_may_wait = !HasOthers();
  ports.raft_executor = options.core_may_wait ? static_cast<Executor*>(&raft_executor_) : &peer_loops_.at(0);
  ports.apply_executor = &apply_executor_;
  ports.background_executor = &background_executor_;
  ports.maintenance_executor = &health_executor_;
  ports.log = log_.get();
  ports.snapshots = snapshots_.get();
  ports.backend = backend_.get();
  ports.transport = transport_.get();
  ports.calls = calls_.get();
  ports.history = recorder_.get();
  ports.random = &random_;
  ports.logger = &logger_;
  ports.metrics = &metrics_;
  ports.on_fatal = [this](const absl::Status& failure) { DieOf(failure, logger_); };
  ports.on_removed = [this] {
    removed_.store(true);
    AskToStop();
  };
  KVORUM_ASSIGN_OR_RETURN(member_, member::Member::Create(options, ports, std::move(prepared_.start)));
  maintenance_ = std::make_unique<maintenance::Maintenance>(
      MaintenanceOptions(config_),
      maintenance::Maintenance::Ports{.member = member_.get(),
                                      .executor = &health_executor_,
                                      .calls = calls_.get(),
                                      .logger = &logger_,
                                      .on_fatal = ports.on_fatal,
                                      .on_serving = [this](bool serving) { health_->SetServing(serving); }});
  return absl::OkStatus();
}

void ServerImpl::MakeServices() {
  api_v3::ServicesOptions options;
  options.member = member_.get();
  options.logger = &logger_;
  options.metrics = &metrics_;
  options.max_txn_ops = config_.max_txn_ops;
  if (config_.watch_progress_notify_interval > config::Duration(0)) {
    options.watch_progress_interval = std::max(config_.watch_progress_notify_interval, kMinProgressInterval);
  }
  options.warning_unary_request_duration =
      OrDefault(config_.warning_unary_request_duration, options.warning_unary_request_duration);
  options.extensive_metrics = config_.metrics == "extensive";
  options.credentials = {.simple_tokens = config_.auth_token.starts_with("simple"),
                         .jwt = jwt_.get(),
                         .certificates = config_.client_cert_auth};
  options.bcrypt_cost = static_cast<int>(config_.bcrypt_cost);
  options.user_limits = user_limits_.get();
  options.audit = audit_ ? &*audit_ : nullptr;
  if (config_.Gate("StopGRPCServiceOnDefrag")) {
    options.on_defragmentation = [this](bool under_way) { maintenance_->SetDefragmenting(under_way); };
  }
  options.archive = config_.archive;
  if (config_.enable_v2) {
    open_keys_warning_.emplace(member_.get(), &background_executor_, &logger_, &metrics_);
    options.v2_open = [this] { return open_keys_warning_->applies(); };
  }
  options.report_members = [this](int64_t since, absl::AnyInvocable<void(std::string)> done) {
    reporter_->Report(since, std::move(done));
  };
  services_ = std::make_unique<api_v3::Services>(options);
  reporter_ = std::make_unique<console::Reporter>(console::Reporter::Options{
      .member = member_.get(), .metrics = &metrics_, .client = &client_, .executor = &background_executor_});
  grpc_ = std::make_unique<grpc::Server>(services_->ServerOptions());
  services_->Register(grpc_.get());
  health_ = std::make_unique<grpc::HealthService>(grpc_.get());
  grpc::AddReflection(grpc_.get());

  api_admin::HandlerOptions admin;
  admin.member = member_.get();
  admin.logger = &logger_;
  admin.metrics = &metrics_;
  admin.set_log_level = [logger = json_logger_](LogLevel level) { logger->SetLevel(level); };
  admin.check_root = services_->NewRootCheck(api_v3::Confirmation::kNone);
  admin.cors = config_.cors;
  admin.host_whitelist = config_.host_whitelist;
  admin.command_line = arguments_;
  if (config_.enable_grpc_gateway) {
    // JSON has bytes in base64 and names in full: twice what the message may have leaves room for both.
    gateway_ = api_gateway::NewGateway(
        {.grpc = grpc_.get(), .max_request_bytes = 2 * services_->ServerOptions().max_receive_bytes});
    admin.gateway = gateway_.get();
    if (config_.console) {
      console_pages_ = console::NewPages(
          {.member = member_.get(), .exposed = !config_.console_given && ServesOthersPlainly(config_)});
      admin.console = console_pages_.get();
    }
  }
  if (config_.enable_v2) {
    v2_handler_ =
        api_v2::NewHandler({.member = member_.get(),
                            .stats = &transport_->stats(),
                            .password_executor = &password_executor_,
                            .logger = &logger_,
                            .metrics = &metrics_,
                            .discovery_scheme = DiscoveryScheme(config_),
                            .check_v3_root = services_->NewRootCheck(api_v3::Confirmation::kAlways)});
    admin.v2 = v2_handler_.get();
  }
  client_handler_ = api_admin::NewClientHandler(admin);
  metrics_handler_ = api_admin::NewMetricsHandler(admin);
  admin_peer_handler_ = api_admin::NewPeerHandler(admin);
  calls_handler_ =
      peer::NewCallsHandler(member_.get(), &logger_, services_->NewRootCheck(api_v3::Confirmation::kAlways),
                            std::bind_front(&console::Reporter::Since, reporter_.get()));
  peer_handler_ = peer::NewPeerHandler({.transport = &transport_->handler(),
                                        .calls = calls_handler_.get(),
                                        .pages = admin_peer_handler_.get()});
  api_admin::AddProcessMetrics(&metrics_);
  proxy_grpc::AddMetrics(&metrics_);
  AddFeatureMetrics(config_, &metrics_);
  metrics_.NewGaugeCallback(
      "kvorum_log_dropped_lines_total", "The total number of log lines that were not written.",
      [logger = json_logger_] { return static_cast<double>(logger->dropped_lines()); },
      metrics::Declared::kCounter);
}

std::vector<Executor*> ServerImpl::QuickExecutors() {
  std::vector<Executor*> executors = {&health_executor_};
  for (size_t i = 0; i < loops_.size(); ++i) executors.push_back(&loops_.at(i));
  return executors;
}

void ServerImpl::Serve() {
  watchdog_.emplace(QuickExecutors());
  listeners_.StartInner({.grpc = grpc_.get(),
                         .client = client_handler_.get(),
                         .metrics = metrics_handler_.get(),
                         .peer = peer_handler_.get()});
  KVORUM_LOG(logger_, kInfo, "now serving peer/client/metrics",
             LogField::Id("local-member-id", member_->id().value()),
             {"initial-advertise-peer-urls", config::Texts(config_.initial_advertise_peer_urls)},
             {"listen-peer-urls", config::Texts(config_.listen_peer_urls)},
             {"advertise-client-urls", config::Texts(config_.advertise_client_urls)},
             {"listen-client-urls", config::Texts(config_.listen_client_urls)},
             {"listen-metrics-urls", config::Texts(config_.listen_metrics_urls)});
  transport_->Start(&member_->peers(), &member_->cluster());
  maintenance_->Start([this] {
    listeners_.StartClients();
    reporter_->Start();
    if (recorder_->archiver() != nullptr) recorder_->archiver()->Start();
    NotifyReady();
    watchdog_->Start();
  });
}

absl::Status ServerImpl::Bring() {
  KVORUM_RETURN_IF_ERROR(CheckAbilities(config_));
  KVORUM_RETURN_IF_ERROR(listeners_.Bind());
  listeners_.StartPeers();
  KVORUM_RETURN_IF_ERROR(OpenStorage());
  MakeTransport();
  KVORUM_RETURN_IF_ERROR(MakeMember());
  MakeServices();
  Serve();
  return absl::OkStatus();
}

void ServerImpl::StopExecutors() {
  if (transport_ != nullptr) transport_->Stop();
  if (log_ != nullptr) {
    log_->Stop();
    if (backend_ != nullptr) backend_->LogReaches(std::numeric_limits<uint64_t>::max());
  }
  if (snapshots_ != nullptr) snapshots_->Stop();
  raft_executor_.Stop();
  health_executor_.Stop();
  apply_executor_.Stop();
  background_executor_.Stop();
  archive_executor_.Stop();
  password_executor_.Stop();
}

void ServerImpl::Stop() {
  KVORUM_LOG(logger_, kInfo, "closing etcd server", {"name", config_.name}, {"data-dir", config_.data_dir},
             {"advertise-peer-urls", config::Texts(config_.initial_advertise_peer_urls)},
             {"advertise-client-urls", config::Texts(config_.advertise_client_urls)});
  absl::Notification quiet;
  maintenance_->Stop([&quiet] { quiet.Notify(); });
  quiet.WaitForNotification();
  listeners_.ShutdownClients(kShutdownGrace);
  absl::Notification moved;
  removed_ ? moved.Notify() : maintenance_->HandOver([&moved] { moved.Notify(); });
  moved.WaitForNotification();
  absl::Notification stopped;
  member_->Stop([&stopped] { stopped.Notify(); });
  stopped.WaitForNotification();
  recorder_->Finish();
  StopExecutors();
  listeners_.ShutdownInner(kShutdownGrace);
  client_.Stop();
  loops_.Stop();
  peer_loops_.Stop();
  services_->Stop();
  loops_.DropWaiting();  // a range that waits for the disk has a view of the database
  if (const absl::Status closed = backend_->Close(); !closed.ok()) {
    KVORUM_LOG(logger_, kError, "failed to close the backend", {"error", std::string(closed.message())});
  }
  KVORUM_LOG(logger_, kInfo, "closed etcd server", {"name", config_.name}, {"data-dir", config_.data_dir},
             {"advertise-peer-urls", config::Texts(config_.initial_advertise_peer_urls)},
             {"advertise-client-urls", config::Texts(config_.advertise_client_urls)});
}

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const config::Config& config, JsonLogger* logger,
                                                      std::vector<std::string> arguments) {
  KVORUM_ASSIGN_OR_RETURN(ProcessTls tls, MakeProcessTls(config, /*is_proxy=*/false, logger));
  auto server = std::make_unique<ServerImpl>(config, std::move(tls), logger, std::move(arguments));
  KVORUM_RETURN_IF_ERROR(server->Bring());
  return server;
}

}  // namespace kvorum::cmd
