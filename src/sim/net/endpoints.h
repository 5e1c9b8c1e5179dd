#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/v3/services.h"
#include "net/http/client/client.h"
#include "net/http/late_handler.h"
#include "net/http/server.h"
#include "node/peer/transport.h"
#include "server/assembly/platform.h"
#include "sim/disk.h"
#include "sim/executor.h"
#include "sim/net/tap.h"

namespace kvorum::sim {

inline constexpr uint16_t kClientPort = 2379;
inline constexpr uint16_t kPeerPort = 2380;

/// The listeners and peer connections of one process: peer/ and the APIs, assembled as in server/.
class Endpoints {
 public:
  /// All borrowed.
  struct Parts {
    Host* host = nullptr;
    Tap* tap = nullptr;
    Disk* disk = nullptr;
    metrics::Registry* metrics = nullptr;
    Logger* logger = nullptr;
    SimExecutor* peer_loop = nullptr;
    SimExecutor* client_loop = nullptr;
    SimExecutor* bulk = nullptr;
    SimExecutor* snapshots = nullptr;
    bool overloaded = false;  ///< see Plan
    /// Null without --join.
    std::function<std::optional<member::Greeting>(const member::Greeting&)> greet;
  };
  /// Listens for peers.
  explicit Endpoints(Parts parts);

  // Call these in order.

  /// For requests to other members during startup.
  member::PeerCalls* first_calls() { return first_calls_.get(); }
  /// Sets the report to serve while the member waits for a repair.
  void SetWaiting(const health::Report& report);
  server::Platform::Network Open(const member::StartState& start, std::vector<std::string> peer_urls);
  void ServePeers(member::Member* member);
  void ServeClients(member::Member* member);
  /// Afterwards the member may be destroyed, and then this. REQUIRES: the threads have halted
  void Close();

 private:
  std::unique_ptr<http::Server> Listen(uint16_t port, SimExecutor* loop,
                                       const http::ServerOptions& options) const;
  http::Handler* Keep(std::unique_ptr<http::Handler> handler);

  const Parts parts_;
  http::Client client_;
  std::unique_ptr<member::PeerCalls> first_calls_;
  std::unique_ptr<member::PeerCalls> calls_;
  std::unique_ptr<peer::Transport> transport_;
  std::unique_ptr<Tap::Line> line_;
  http::LateHandler late_;
  std::vector<std::unique_ptr<http::Handler>> handlers_;
  std::unique_ptr<api_v3::Services> services_;
  std::unique_ptr<grpc::Server> grpc_;
  std::unique_ptr<http::Server> peer_server_;
  std::unique_ptr<http::Server> client_server_;
};

}  // namespace kvorum::sim
