#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/config/config.h"
#include "base/log.h"
#include "net/http/late_handler.h"
#include "net/http/server.h"
#include "server/joining.h"
#include "server/member_tls.h"

namespace kvorum::server {

/// Whether clients on other machines can connect over plain HTTP.
bool ServesOthersPlainly(const config::Config& config);

/// How many connections may be open. The peer port has no limit.
struct ConnectionLimits {
  size_t clients = 0;        ///< on all client ports together
  size_t handshakes = 0;     ///< the TLS handshakes under way among those
  size_t metrics = 0;        ///< on the metrics ports, which also answer probes
  size_t spare_clients = 0;  ///< beyond `clients`, while memory is plentiful
};
/// Divides the `descriptors` (0: any number) and the memory that are available for clients' connections.
ConnectionLimits LimitsOf(int descriptors, uint64_t memory_bytes, bool with_tls);

/// The handler of each listener. Borrowed; a null handler responds with 404.
struct Handlers {
  http::Handler* grpc = nullptr;
  http::Handler* client = nullptr;
  http::Handler* metrics = nullptr;
  http::Handler* peer = nullptr;
};

/// All ports of the process. Ports are bound first, so that a busy port is detected before anything is
/// changed, and are served once their handlers exist.
class Listeners {
 public:
  /// Everything is borrowed. Other members are served on `peer_loops`, and all other connections on `loops`.
  Listeners(const config::Config& config, const ProcessTls& tls, http::LoopGroup* loops,
            http::LoopGroup* peer_loops, int client_descriptors,
            std::shared_ptr<admission::Admission> admission, Logger* logger);
  ~Listeners();

  /// Binds every URL. Errors: the first that cannot be bound, as "listen tcp 127.0.0.1:2379: bind: address
  /// already in use".
  absl::Status Bind();

  /// Serves the peer port, with 503 until StartInner, so that a joining machine need not wait for this
  /// member's start. Called once, after Bind. `joining` is borrowed.
  void StartPeers(Joining* joining = nullptr);
  /// Makes ports without a handler respond with 503 and `reason`, so that no caller waits for a repair.
  /// /livez succeeds, and other members get a nonempty `report`. gRPC and v2 clients get no response, because
  /// they would fail their writes here instead of choosing another member. Call this before StartClients.
  void Excuse(const std::string& reason, const std::string& report);
  /// Serves other members and metrics. Called once, after StartPeers.
  void StartInner(const Handlers& handlers);
  /// Like Excuse, but the client ports also serve /metrics and the console's files. After StartInner.
  void ServeDiagnostics(const std::string& reason);
  /// Serves clients. Called once, after StartInner.
  void StartClients();

  /// Each stops accepting, gives running requests up to `grace`, and closes the remaining connections.
  void ShutdownClients(std::chrono::nanoseconds grace);
  void ShutdownInner(std::chrono::nanoseconds grace);

 private:
  struct Group;

  Group MakeGroup(const std::vector<config::Url>& urls, std::string_view traffic, bool grpc);
  void Start(Group& group);
  static void Shutdown(std::vector<Group>& groups, std::chrono::nanoseconds grace);

  void RefuseGrpc(bool refuses);
  void LogPeerTls() const;
  void LogClientTls() const;

  const config::Config& config_;
  const ProcessTls& tls_;
  http::LoopGroup* const loops_;
  http::LoopGroup* const peer_loops_;
  const ConnectionLimits limits_;
  const std::shared_ptr<http::ConnectionLimit> client_limit_;  // shared with the client ports' servers
  const std::shared_ptr<admission::Admission> admission_;      // shared with the clients' connections
  const std::shared_ptr<std::atomic<bool>> refuses_grpc_ = std::make_shared<std::atomic<bool>>();
  Logger* const logger_;
  std::unique_ptr<http::LateHandler> grpc_;
  std::unique_ptr<http::LateHandler> client_;
  std::unique_ptr<http::LateHandler> metrics_;
  std::unique_ptr<http::LateHandler> peer_;
  /// Without TLS or a join secret, a page could otherwise send Raft messages under a rebound host name.
  std::unique_ptr<http::Handler> peer_without_browsers_;
  Handlers handlers_;
  std::vector<Group> inner_;    // peers, metrics
  std::vector<Group> clients_;  // gRPC and HTTP
};

}  // namespace kvorum::server
