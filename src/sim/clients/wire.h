#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "net/grpc/client.h"
#include "net/http/client/client.h"
#include "sim/node.h"

namespace kvorum::sim {

/// Connects simulated clients to the APIs. Each user has a separate machine, certificate and connections.
/// Errors that the checkers compare are mapped back to the member's internal texts.
class Wire {
 public:
  using CallId = uint64_t;
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::vector<std::string>>)>;

  explicit Wire(Network* network) : network_(*network), clock_(&network->scheduler()) {}
  ~Wire() { Close(); }

  /// Sends one gRPC request, and collects all responses.
  void Call(Node& node, const std::string& user, std::string method,
            const google::protobuf::MessageLite& request, Done done);
  /// Opens a gRPC stream as root.
  CallId Open(Node& node, std::string method, const google::protobuf::MessageLite& request,
              grpc::ClientConnection::StreamCallbacks callbacks);
  /// Begins a gRPC call with any bytes as its first message. `is_last` ends the requests.
  CallId Begin(Node& node, const std::string& user, std::string method, std::string request, bool is_last,
               grpc::ClientConnection::StreamCallbacks callbacks);
  /// Sends another message on a call of `user`. Returns false if the call is not open.
  bool Send(const std::string& user, CallId call, std::string message);
  /// The call's callbacks may still run for a moment.
  void Cancel(CallId call);
  /// `request` has no URL yet.
  void CallHttp(Node& node, http::ClientRequest request,
                absl::AnyInvocable<void(absl::StatusOr<http::ClientResponse>)> done,
                uint16_t port = kClientPort);
  /// Ends all calls, for good.
  void Close();

 private:
  using Task = absl::AnyInvocable<void(grpc::ClientConnection*)>;
  /// The connection to one process.
  struct Channel {
    std::unique_ptr<grpc::ClientConnection> connection;
    std::vector<Task> waiting;  ///< for the connection
  };
  struct Machine {
    Machine(Host* at, const NodeClock* clock)
        : host(*at), loop(at, clock), client(&loop, {.max_idle_connections = 16}) {}
    Host& host;
    SimExecutor loop;
    http::Client client;
    std::map<std::pair<std::string, uint64_t>, Channel> channels;  ///< by the node's name and start
  };

  Machine& MachineOf(const std::string& user);
  /// `task` gets null if the connection fails.
  static void WithConnection(Machine& machine, Node& node, uint64_t start, Task task);

  Network& network_;
  NodeClock clock_;
  std::map<std::string, Machine> machines_;
  std::map<CallId, std::unique_ptr<grpc::ClientConnection::Stream>> streams_;
  CallId calls_ = 0;
};

}  // namespace kvorum::sim
