#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "grpc/client.h"
#include "http/client/client.h"
#include "sim/node.h"

namespace kvorum::sim {

/// How clients reach the APIs: each user has a machine with a certificate, and with connections of its own.
/// Errors have the texts that they had inside the member, as far as checkers look at them.
class Wire {
 public:
  using CallId = uint64_t;
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::vector<std::string>>)>;

  explicit Wire(Network* network) : network_(*network), clock_(&network->scheduler()) {}
  ~Wire() { Close(); }

  /// One request of gRPC, and all that is answered to it.
  void Call(Node& node, const std::string& user, std::string method,
            const google::protobuf::MessageLite& request, Done done);
  /// One that stays open. Root asks.
  CallId Open(Node& node, std::string method, const google::protobuf::MessageLite& request,
              grpc::ClientConnection::StreamCallbacks callbacks);
  /// Its callbacks may still run for a moment.
  void Cancel(CallId call);
  /// `request` has no URL yet.
  void CallHttp(Node& node, http::ClientRequest request,
                absl::AnyInvocable<void(absl::StatusOr<http::ClientResponse>)> done);
  /// Ends all calls, for good.
  void Close();

 private:
  using Task = absl::AnyInvocable<void(grpc::ClientConnection*)>;
  /// To one process.
  struct Line {
    std::unique_ptr<grpc::ClientConnection> connection;
    std::vector<Task> waiting;  ///< for the connection
  };
  struct Machine {
    Machine(Host* at, const NodeClock* clock)
        : host(*at), loop(at, clock), client(&loop, {.max_idle_connections = 16}) {}
    Host& host;
    SimExecutor loop;
    http::Client client;
    std::map<std::pair<std::string, uint64_t>, Line> lines;  ///< by the node's name and start
  };

  Machine& MachineOf(const std::string& user);
  CallId Begin(Node& node, const std::string& user, std::string method, std::string request, bool is_last,
               grpc::ClientConnection::StreamCallbacks callbacks);
  /// Gives null where there is no connection to be had.
  static void WithConnection(Machine& machine, Node& node, uint64_t start, Task task);

  Network& network_;
  NodeClock clock_;
  std::map<std::string, Machine> machines_;
  std::map<CallId, std::unique_ptr<grpc::ClientConnection::Stream>> streams_;
  CallId calls_ = 0;
};

}  // namespace kvorum::sim
