#include "server/apis.h"

#include <algorithm>
#include <utility>

#include "api/admin/handlers.h"
#include "api/console/pages.h"
#include "api/gateway/gateway.h"
#include "api/proxy/grpc/proxy.h"
#include "api/v2/handler.h"
#include "base/config/flag_table.h"
#include "node/peer/calls.h"
#include "node/peer/peer_handler.h"
#include "server/cluster_origin.h"
#include "server/settings.h"

namespace kvorum::server {
namespace {

/// As in etcd. With much less, an I/O thread would do nothing but report progress.
constexpr config::Duration kMinProgressInterval = std::chrono::milliseconds(100);

/// The scheme of discovery token URLs; empty if discovery is not served.
std::string DiscoveryScheme(const config::Config& config) {
  if (!config.serve_discovery || config.listen_client_urls.empty()) return "";
  return config.listen_client_urls[0].IsSecure() ? "https" : "http";
}

}  // namespace

Apis::Apis(Parts parts)
    : parts_(std::move(parts)), config_(*parts_.config), member_(parts_.assembly->member()) {
  AddGrpc();
  AddHttp();
  AddProcessMetrics();
}

Handlers Apis::handlers() const {
  return {.grpc = grpc_.get(),
          .client = client_handler_.get(),
          .metrics = metrics_handler_.get(),
          .peer = peer_handler_.get()};
}

void Apis::Start() {
  reporter_->Start();
  if (!member_.profile().affects_cluster()) return;
  const bool began_on_etcd = SettleOrigin(member_, config_);
  serves_v2_.store(ServesV2(config_, began_on_etcd));
  if (!config_.enable_v2 || serves_v2_.load()) return;
  if (member_.v2_store().HasUserKeys()) {
    KVORUM_LOG(*parts_.logger, kWarn,
               "this member has v2 keys, but the v2 API is off, because this cluster began on etcd; set "
               "--enable-v2 to true or false");
  } else {
    KVORUM_LOG(*parts_.logger, kInfo,
               "the v2 API is off, because this cluster began on etcd; --enable-v2 turns it on");
  }
}

void Apis::StopWorkers() {
  password_executor_.Stop();
  if (archive_relay_) archive_relay_->Stop();
}

void Apis::AddGrpc() {
  api_v3::ServicesOptions options;
  options.member = &member_;
  options.logger = parts_.logger;
  options.metrics = parts_.metrics;
  options.max_txn_ops = config_.max_txn_ops;
  if (config_.watch_progress_notify_interval > config::Duration(0)) {
    options.watch_progress_interval = std::max(config_.watch_progress_notify_interval, kMinProgressInterval);
  }
  options.warning_unary_request_duration =
      OrDefault(config_.warning_unary_request_duration, options.warning_unary_request_duration);
  parts_.metrics->NewGaugeCallback(metrics::vital::kSlowLimit,
                                   "How long a request may take before it counts as slow.",
                                   [limit = options.warning_unary_request_duration] {
                                     return std::chrono::duration<double>(limit).count();
                                   });
  options.extensive_metrics = config_.metrics == "extensive";
  options.credentials = {.simple_tokens = config_.auth_token.starts_with("simple"),
                         .jwt = parts_.login->jwt.get(),
                         .certificates = config_.client_cert_auth};
  if (config_.older_clients)
    options.credentials.older_clients = &older_clients_.emplace(options.clock, parts_.metrics);
  options.verifies_certificates = config_.client_cert_auth || !config_.trusted_ca_file.empty();
  options.v2_root_hash = [this]() -> std::optional<std::string> {
    const auto root = v2_users_.enabled() ? v2_users_.FindUser(auth::kRoot) : nullptr;
    return root == nullptr ? std::nullopt : std::optional(root->password);
  };
  options.bcrypt_cost = static_cast<int>(config_.bcrypt_cost);
  options.user_limits = parts_.login->user_limits.get();
  options.audit = parts_.login->audit.get();
  options.tracing = parts_.tracing;
  options.stage_times = parts_.stage_times;
  if (config_.Gate("StopGRPCServiceOnDefrag")) {
    options.on_defragmentation = [this](bool under_way) {
      parts_.assembly->maintenance().SetDefragmenting(under_way);
    };
  }
  options.archive = config_.archive;
  // The assembly has already opened the same location, so this cannot fail.
  if (auto target = parts_.platform->OpenArchive(); target.ok() && *target != nullptr) {
    archive_relay_.emplace(*std::move(target), member_.cluster_id(), config_.archive_key_file);
    options.read_archive = std::bind_front(&ArchiveRelay::Read, &*archive_relay_);
  }
  if (config_.is_shadow())
    options.shadow_record = [this] { return parts_.assembly->self_repair().EncodeShadowRecord(); };
  options.report_members = [this](int64_t since, absl::AnyInvocable<void(std::string)> done) {
    reporter_->Report(since, std::move(done));
  };
  services_ = std::make_unique<api_v3::Services>(options);
  // The reporter reads the services' metrics, and so is created after them.
  reporter_.emplace(console::Reporter::Options{.member = &member_,
                                               .metrics = parts_.metrics,
                                               .client = &parts_.platform->client(),
                                               .executor = parts_.platform->threads().background,
                                               .quick_executor = parts_.platform->threads().maintenance});
  grpc_ = std::make_unique<grpc::Server>(services_->ServerOptions());
  services_->Register(grpc_.get());
  grpc_health_ = std::make_unique<grpc::HealthService>(grpc_.get());
  grpc::AddReflection(grpc_.get());
}

void Apis::AddHttp() {
  api_admin::HandlerOptions admin;
  admin.member = &member_;
  admin.logger = parts_.logger;
  admin.metrics = parts_.metrics;
  admin.set_log_level = [logger = parts_.logger](LogLevel level) { logger->SetLevel(level); };
  admin.check_root = services_->NewRootCheck(api_v3::Confirmation::kNone);
  admin.open_passage = services_->NewPassages();
  admin.access = AccessOptions(config_);
  admin.command_line = parts_.arguments;
  if (config_.enable_grpc_gateway) {
    // Twice the message limit allows for JSON's base64 and field names.
    gateway_ = api_gateway::NewGateway({.grpc = grpc_.get(),
                                        .max_request_bytes = 2 * services_->ServerOptions().max_receive_bytes,
                                        .error_fields = config_.json_error_field
                                                            ? api_gateway::ErrorFields::kAlsoOlder
                                                            : api_gateway::ErrorFields::kCurrent});
    admin.gateway = gateway_.get();
    if (config_.console) {
      console_pages_ = console::NewPages(
          {.member = &member_, .exposed = !config_.console_given && ServesOthersPlainly(config_)});
      admin.console = console_pages_.get();
    }
  }
  if (config_.enable_v2) {
    v2_handler_ = api_v2::NewHandler({.member = &member_,
                                      .stats = &parts_.platform->transport().stats(),
                                      .password_executor = &password_executor_,
                                      .logger = parts_.logger,
                                      .metrics = parts_.metrics,
                                      .discovery_scheme = DiscoveryScheme(config_),
                                      .check_v3_root = services_->NewRootCheck(api_v3::Confirmation::kAlways),
                                      .check_v3_root_locally = admin.check_root,
                                      .open_passage = admin.open_passage});
    admin.v2 = v2_handler_.get();
    admin.serves_v2 = &serves_v2_;
  }
  client_handler_ = api_admin::NewClientHandler(admin);
  metrics_handler_ = api_admin::NewMetricsHandler(admin);
  admin_peer_handler_ = api_admin::NewPeerHandler(admin);
  stop_turn_.emplace(&member_, &parts_.platform->client(), parts_.platform->threads().maintenance);
  calls_handler_ =
      peer::NewCallsHandler(&member_, parts_.logger, services_->NewRootCheck(api_v3::Confirmation::kAlways),
                            std::bind_front(&console::Reporter::Since, &*reporter_), &*stop_turn_);
  peer_handler_ = peer::NewPeerHandler({.transport = &parts_.platform->transport().handler(),
                                        .calls = calls_handler_.get(),
                                        .pages = admin_peer_handler_.get()});
}

void Apis::AddProcessMetrics() const {
  metrics::Registry* const metrics = parts_.metrics;
  api_admin::AddProcessMetrics(metrics);
  proxy_grpc::AddMetrics(metrics);
  auto& family = metrics->NewGaugeFamily("etcd_server_feature_enabled",
                                         "Whether or not a feature is enabled. 1 is enabled, 0 is not.",
                                         {"name", "stage"});
  for (const auto& [gate, on] : config_.feature_gates) {
    family.With({gate, std::string(config::StageOfGate(gate))}).Set(on ? 1 : 0);
  }
  metrics->NewGaugeCallback(
      "kvorum_log_dropped_lines_total", "The total number of log lines that were not written.",
      [logger = parts_.logger] { return static_cast<double>(logger->dropped_lines()); },
      metrics::Declared::kCounter);
}

}  // namespace kvorum::server
