#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/console/reporter.h"
#include "api/v2/auth_table.h"
#include "api/v3/older_clients.h"
#include "api/v3/services.h"
#include "base/config/config.h"
#include "base/json_logger.h"
#include "base/thread_executor.h"
#include "net/grpc/server.h"
#include "node/peer/stop_turn.h"
#include "server/archive_relay.h"
#include "server/assembly/assembly.h"
#include "server/listeners.h"
#include "server/login.h"
#include "server/system_platform.h"

namespace kvorum::server {

/// The handlers on a member's ports: the v3 and v2 APIs, the gateway, the console, health, metrics, and
/// requests from other members.
class Apis {
 public:
  /// All borrowed.
  struct Parts {
    const config::Config* config = nullptr;
    Assembly* assembly = nullptr;
    SystemPlatform* platform = nullptr;
    Login* login = nullptr;
    api_v3::Tracing* tracing = nullptr;  ///< may be null
    const replication::StageTimes* stage_times = nullptr;
    JsonLogger* logger = nullptr;
    metrics::Registry* metrics = nullptr;
    std::vector<std::string> arguments;  ///< the command line, for /debug/vars
  };
  explicit Apis(Parts parts);

  Handlers handlers() const;
  /// Call this when the member is ready, before clients are served.
  void Start();
  /// Thread-safe.
  void SetServing(bool serving) { grpc_health_->SetServing(serving); }
  /// Joins the threads that post to the I/O loops. REQUIRES: no more client requests arrive
  void StopWorkers();
  /// Releases all uses of the database. REQUIRES: the I/O loops have stopped
  void StopReads() { services_->Stop(); }

 private:
  void AddGrpc();
  void AddHttp();
  void AddProcessMetrics() const;

  const Parts parts_;
  const config::Config& config_;
  member::Member& member_;

  // Each field may use the fields above.
  std::atomic<bool> serves_v2_{config_.v2_requested};
  const api_v2::AuthTable v2_users_{&member_.v2_store()};
  std::optional<api_v3::OlderClients> older_clients_;
  std::unique_ptr<api_v3::Services> services_;
  std::optional<ArchiveRelay> archive_relay_;
  std::optional<console::Reporter> reporter_;
  std::unique_ptr<grpc::Server> grpc_;
  std::unique_ptr<grpc::HealthService> grpc_health_;
  std::unique_ptr<http::Handler> gateway_;
  std::unique_ptr<http::Handler> console_pages_;
  ThreadExecutor password_executor_{"v2-password"};
  std::unique_ptr<http::Handler> v2_handler_;
  std::unique_ptr<http::Handler> client_handler_;
  std::unique_ptr<http::Handler> metrics_handler_;
  std::unique_ptr<http::Handler> admin_peer_handler_;
  std::optional<peer::StopTurn> stop_turn_;
  std::unique_ptr<http::Handler> calls_handler_;
  std::unique_ptr<http::Handler> peer_handler_;
};

}  // namespace kvorum::server
