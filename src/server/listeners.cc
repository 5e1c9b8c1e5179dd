#include "server/listeners.h"

#include "node/health/report_format.h"

#include <algorithm>
#include <thread>

#include "api/gateway/transcoder.h"
#include "base/status.h"
#include "net/http/browser.h"
#include "net/http/client/client.h"
#include "net/http/connection_limit.h"
#include "net/http/not_serving.h"
#include "node/peer/peer_handler.h"
#include "server/settings.h"

namespace kvorum::server {
namespace {

// The memory of one connection, measured and rounded up. A handshake takes its bytes in addition.
constexpr uint64_t kPlainConnectionBytes = 16 << 10;
constexpr uint64_t kTlsConnectionBytes = 40 << 10;
constexpr uint64_t kHandshakeBytes = 48 << 10;
constexpr size_t kMaxHandshakes = 1024;
constexpr size_t kMaxMetricsConnections = 64;

// See http::ConnectionLimit.
constexpr std::chrono::seconds kClientIdleAfter(10);
constexpr std::chrono::seconds kMetricsIdleAfter(1);

bool ServesClientsWithTls(const config::Config& config) {
  return std::ranges::any_of(config.listen_client_urls, &config::Url::IsSecure) ||
         std::ranges::any_of(config.listen_client_http_urls, &config::Url::IsSecure);
}

/// A lower memory limit closes no connection, but new ones then replace old ones.
std::shared_ptr<http::ConnectionLimit> NewClientLimit(const config::Config& config, int descriptors) {
  const auto limits = [descriptors, budget = BudgetOf(config), with_tls = ServesClientsWithTls(config)] {
    return LimitsOf(descriptors, budget.connection_bytes(), with_tls);
  };
  return std::make_shared<http::ConnectionLimit>(DynamicLimit([limits] { return limits().clients; }),
                                                 kClientIdleAfter,
                                                 DynamicLimit([limits] { return limits().spare_clients; }));
}

/// Clients of the JSON gateway try another member after the gRPC code Unavailable, but some v2 clients do so
/// only if the connection fails. Closing the connection lets a load balancer choose again.
template <api_gateway::ErrorFields kFields>
void SendClientElsewhere(const http::Request& request, http::ResponseWriter& writer,
                         const std::string& reason) {
  if (request.path.starts_with("/v2") && request.Find(http::kNotServingHeader) == nullptr)
    return writer.Abort(http::kHttp2Cancel);
  const bool is_json = request.path.starts_with("/v3");
  http::Headers head = {{"content-type", is_json ? "application/json" : "text/plain; charset=utf-8"},
                        {"x-content-type-options", "nosniff"},
                        {std::string(http::kNotServingHeader), "1"}};
  if (request.protocol != http::Protocol::kHttp2) head.emplace_back("connection", "close");
  writer.Reply(503, std::move(head),
               is_json ? api_gateway::ErrorJson(absl::UnavailableError(reason), kFields) : reason + "\n");
}

}  // namespace

ConnectionLimits LimitsOf(int descriptors, uint64_t memory_bytes, bool with_tls) {
  const size_t available = descriptors > 0 ? static_cast<size_t>(descriptors) : SIZE_MAX;
  ConnectionLimits limits;
  limits.metrics = std::clamp<size_t>(available / 8, 1, kMaxMetricsConnections);
  limits.handshakes = std::clamp<size_t>(memory_bytes / 8 / kHandshakeBytes, 1, kMaxHandshakes);
  const uint64_t fitting = with_tls ? (memory_bytes - memory_bytes / 8) / kTlsConnectionBytes
                                    : memory_bytes / kPlainConnectionBytes;
  limits.clients = std::max<size_t>(std::min<size_t>(available - limits.metrics, fitting), 1);
  // Four times the share is the whole budget.
  const size_t most = std::min<size_t>(available - limits.metrics, 4 * memory_bytes / kPlainConnectionBytes);
  limits.spare_clients = most - std::min(most, limits.clients);
  return limits;
}

bool ServesOthersPlainly(const config::Config& config) {
  const auto& urls =
      config.listen_client_http_urls.empty() ? config.listen_client_urls : config.listen_client_http_urls;
  return std::ranges::any_of(urls, [](const config::Url& url) {
    const std::string host = url.Hostname();
    const bool local = host == "localhost" || host == "::1" || host.starts_with("127.") || url.IsSocket();
    return !url.IsSecure() && !local;
  });
}

/// The listeners that share one server.
struct Listeners::Group {
  std::string traffic;  ///< as the log names it: "grpc+http"
  std::vector<config::Url> urls;
  std::unique_ptr<http::Server> server;
  std::vector<std::string> addresses;  ///< as bound
  bool accepts = false;

  void Accept() {
    if (!std::exchange(accepts, true)) server->Start();
  }
};

Listeners::Listeners(const config::Config& config, const ProcessTls& tls, http::LoopGroup* loops,
                     http::LoopGroup* peer_loops, int client_descriptors,
                     std::shared_ptr<admission::Admission> admission, Logger* logger)
    : config_(config),
      tls_(tls),
      loops_(loops),
      peer_loops_(peer_loops),
      limits_(
          LimitsOf(client_descriptors, BudgetOf(config).connection_bytes(), ServesClientsWithTls(config))),
      client_limit_(NewClientLimit(config, client_descriptors)),
      admission_(std::move(admission)),
      logger_(logger),
      grpc_(std::make_unique<http::LateHandler>()),
      client_(std::make_unique<http::LateHandler>(
          config.json_error_field ? &SendClientElsewhere<api_gateway::ErrorFields::kAlsoOlder>
                                  : &SendClientElsewhere<api_gateway::ErrorFields::kCurrent>)),
      metrics_(std::make_unique<http::LateHandler>()),
      peer_(std::make_unique<http::LateHandler>()),
      peer_without_browsers_(http::NewBrowserFilter(peer_.get())) {}

Listeners::~Listeners() = default;

Listeners::Group Listeners::MakeGroup(const std::vector<config::Url>& urls, std::string_view traffic,
                                      bool grpc) {
  http::ServerOptions options;
  options.logger = logger_;
  options.reuse_port = config_.socket_reuse_port;
  options.reuse_address = config_.socket_reuse_address;
  options.max_concurrent_streams = static_cast<uint32_t>(config_.max_concurrent_streams);
  constexpr std::chrono::nanoseconds kOff(0);
  options.keepalive_min_time = std::max(config_.grpc_keepalive_min_time, kOff);
  options.keepalive_interval = std::max(config_.grpc_keepalive_interval, kOff);
  options.keepalive_timeout = std::max(config_.grpc_keepalive_timeout, kOff);
  if (grpc) options.grpc_handler = grpc_.get();
  const bool peer = traffic == "peer";
  options.tls = peer ? tls_.peers.server : tls_.clients.server;
  if (peer) {
    options.name = "peer endpoint";
    options.handler = peer_without_browsers_.get();
    options.header_timeout = peer::kSilenceLimit;
    options.idle_timeout = peer::kSilenceLimit;
    options.handshake_timeout = http::kSharedHandshakeTimeout;
    options.check_client_names = !config_.peer_skip_client_san_verification;
  }
  if (traffic == "metrics") {
    options.handler = metrics_.get();
    options.connection_limit = std::make_shared<http::ConnectionLimit>(limits_.metrics, kMetricsIdleAfter);
  } else if (!peer) {
    if (traffic != "grpc") options.handler = client_.get();
    options.admission = admission_;
    options.refuses_http2 = refuses_grpc_;
    options.connection_limit = client_limit_;
    options.max_handshakes = limits_.handshakes;
  }
  return {.traffic = std::string(traffic),
          .urls = urls,
          .server = std::make_unique<http::Server>(peer ? peer_loops_ : loops_, options),
          .addresses = {}};
}

void Listeners::LogPeerTls() const {
  if (!tls_.peers.info.empty()) {
    KVORUM_LOG(*logger_, kInfo, "starting with peer TLS", {"tls-info", tls_.peers.info},
               {"cipher-suites", config_.cipher_suites});
  }
}

void Listeners::LogClientTls() const {
  if (tls_.clients.info.empty()) return;
  KVORUM_LOG(*logger_, kInfo, "starting with client TLS", {"tls-info", tls_.clients.info},
             {"cipher-suites", config_.cipher_suites});
}

absl::Status Listeners::Bind() {
  const bool http_apart = !config_.listen_client_http_urls.empty();
  KVORUM_LOG(*logger_, kInfo, "configuring peer listeners",
             {"listen-peer-urls", config::Texts(config_.listen_peer_urls)});
  LogPeerTls();
  inner_.push_back(MakeGroup(config_.listen_peer_urls, "peer", false));
  KVORUM_LOG(*logger_, kInfo, "configuring client listeners",
             {"listen-client-urls", config::Texts(config_.listen_client_urls)});
  LogClientTls();
  WarnOfPlainUrls(config_, tls_, *logger_);
  clients_.push_back(MakeGroup(config_.listen_client_urls, http_apart ? "grpc" : "grpc+http", true));
  if (http_apart) clients_.push_back(MakeGroup(config_.listen_client_http_urls, "http", false));
  if (!config_.listen_metrics_urls.empty()) {
    inner_.push_back(MakeGroup(config_.listen_metrics_urls, "metrics", false));
  }
  for (std::vector<Group>* groups : {&inner_, &clients_}) {
    for (Group& group : *groups) {
      for (const config::Url& url : group.urls) {
        KVORUM_ASSIGN_OR_RETURN(std::string address, group.server->Listen({url.Text()}));
        group.addresses.push_back(std::move(address));
      }
    }
  }
  return absl::OkStatus();
}

void Listeners::Start(Group& group) {
  group.Accept();
  for (size_t i = 0; i < group.addresses.size(); ++i) {
    if (group.traffic == "peer") {
      KVORUM_LOG(*logger_, kInfo, "serving peer traffic", {"address", group.addresses[i]});
    } else if (group.traffic == "metrics") {
      KVORUM_LOG(*logger_, kInfo, "serving metrics", {"address", group.urls[i].Text()});
    } else {
      KVORUM_LOG(*logger_, kInfo, "ready to serve client requests");
      if (group.urls[i].IsSecure()) {
        KVORUM_LOG(*logger_, kInfo, "serving client traffic securely", {"traffic", group.traffic},
                   {"address", group.addresses[i]});
        continue;
      }
      KVORUM_LOG(*logger_, kInfo, "serving client traffic insecurely; this is strongly discouraged!",
                 {"traffic", group.traffic}, {"address", group.addresses[i]});
    }
  }
}

void Listeners::StartPeers(Joining* joining) {
  if (joining != nullptr) {
    peer_->SetDoor(peer::kGreetPath, &joining->greetings(), /*stays=*/true);
    client_->SetDoor(kInitPath, &joining->init(), /*stays=*/false);
  }
  inner_[0].Accept();
}

void Listeners::Excuse(const std::string& reason, const std::string& report) {
  RefuseGrpc(true);
  peer_->Excuse(reason, health::kReportPath, report);
  for (http::LateHandler* handler : {client_.get(), metrics_.get()})
    handler->Excuse(reason, "/livez", "ok\n");
  for (std::vector<Group>* groups : {&inner_, &clients_}) {
    for (Group& group : *groups) group.Accept();
  }
}

void Listeners::StartInner(const Handlers& handlers) {
  handlers_ = handlers;
  metrics_->Set(handlers.metrics);
  peer_->Set(handlers.peer);
  for (const auto& [listener, handler] : {std::pair<const char*, http::Handler*>("grpc", handlers.grpc),
                                          {"client", handlers.client},
                                          {"metrics", handlers.metrics},
                                          {"peer", handlers.peer}}) {
    if (handler == nullptr) continue;
    KVORUM_LOG(*logger_, kDebug, "serving routes", {"listener", listener}, {"routes", handler->Routes()});
  }
  for (Group& group : inner_) Start(group);
}

void Listeners::RefuseGrpc(bool refuses) {
  refuses_grpc_->store(refuses);
  if (tls_.clients.server != nullptr) tls_.clients.server->PreferHttp1(refuses);
}

void Listeners::ServeDiagnostics(const std::string& reason) {
  client_->ServeEarly(handlers_.client, {"/metrics", "/livez", "/console", "/console/"});
  Excuse(reason, "");
}

void Listeners::StartClients() {
  grpc_->Set(handlers_.grpc);
  client_->Set(handlers_.client);
  RefuseGrpc(false);
  for (Group& group : clients_) Start(group);
}

void Listeners::Shutdown(std::vector<Group>& groups, std::chrono::nanoseconds grace) {
  std::vector<std::thread> waiting;
  for (Group& group : groups) {
    waiting.emplace_back([&server = *group.server, grace] { server.Shutdown(grace); });
  }
  for (std::thread& thread : waiting) thread.join();
}

void Listeners::ShutdownClients(std::chrono::nanoseconds grace) { Shutdown(clients_, grace); }

void Listeners::ShutdownInner(std::chrono::nanoseconds grace) { Shutdown(inner_, grace); }

}  // namespace kvorum::server
