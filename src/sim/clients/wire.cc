#include "sim/clients/wire.h"

#include <utility>

#include "fmt/format.h"

namespace kvorum::sim {
namespace {

constexpr std::chrono::seconds kWireTimeout(10);

absl::Status ToInternalError(const absl::Status& error) {
  static constexpr std::pair<const char*, const char*> kTexts[] = {
      {"etcdserver: requested lease not found", "lease not found"},
      {"etcdserver: permission denied", "auth: permission denied"},
      {"etcdserver: revision of auth store is old", "auth: revision in header is old"},
      {"etcdserver: user name is empty", "auth: user name is empty"}};
  for (const auto& [outside, inside] : kTexts) {
    if (error.message() == outside) return {error.code(), inside};
  }
  return error;
}

std::string EndpointOf(const Node& node, uint16_t port = kClientPort) {
  return fmt::format("{}:{}", node.host().address(), port);
}

}  // namespace

Wire::Machine& Wire::MachineOf(const std::string& user) {
  if (const auto found = machines_.find(user); found != machines_.end()) return found->second;
  Host& host = network_.NewHost();
  host.SetCommonName(user);
  return machines_.try_emplace(user, &host, &clock_).first->second;
}

void Wire::WithConnection(Machine& machine, Node& node, uint64_t start, Task task) {
  Channel& channel = machine.channels[{node.name(), start}];
  if (channel.connection != nullptr && channel.connection->usable()) return task(channel.connection.get());
  channel.waiting.push_back(std::move(task));
  if (channel.waiting.size() > 1) return;
  grpc::ClientConnection::Connect(machine.loop, EndpointOf(node),
                                  {.deadline = machine.loop.clock().Now() + kWireTimeout},
                                  [&channel](absl::StatusOr<std::unique_ptr<grpc::ClientConnection>> made) {
                                    channel.connection = made.ok() ? *std::move(made) : nullptr;
                                    for (Task& waiting : std::exchange(channel.waiting, {}))
                                      waiting(channel.connection.get());
                                  });
}

Wire::CallId Wire::Begin(Node& node, const std::string& user, std::string method, std::string request,
                         bool is_last, grpc::ClientConnection::StreamCallbacks callbacks) {
  Machine& machine = MachineOf(user);
  const CallId call = ++calls_;
  streams_[call] = nullptr;
  callbacks.on_end = [this, &machine, call,
                      on_end = std::move(callbacks.on_end)](const absl::Status& status) mutable {
    machine.loop.Post([this, call] { streams_.erase(call); });
    on_end(ToInternalError(status));
  };
  Task open = [this, call, is_last, method = std::move(method), request = std::move(request),
               callbacks = std::move(callbacks)](grpc::ClientConnection* connection) mutable {
    const auto entry = streams_.find(call);
    if (entry == streams_.end()) return;
    if (connection == nullptr) return callbacks.on_end(absl::UnavailableError("connection refused"));
    entry->second = connection->OpenStream(method, std::move(callbacks));
    entry->second->Send(request);
    if (is_last) entry->second->HalfClose();
  };
  machine.loop.Post([&machine, &node, start = node.starts(), open = std::move(open)]() mutable {
    WithConnection(machine, node, start, std::move(open));
  });
  return call;
}

void Wire::Call(Node& node, const std::string& user, std::string method,
                const google::protobuf::MessageLite& request, Done done) {
  const auto messages = std::make_shared<std::vector<std::string>>();
  Begin(node, user, std::move(method), request.SerializeAsString(), /*is_last=*/true,
        {.on_message = [messages](std::string_view message) { messages->emplace_back(message); },
         .on_end =
             [messages, done = std::move(done)](const absl::Status& status) mutable {
               if (!status.ok()) return done(status);
               if (messages->empty()) return done(absl::UnavailableError("no answer"));
               done(std::move(*messages));
             }});
}

Wire::CallId Wire::Open(Node& node, std::string method, const google::protobuf::MessageLite& request,
                        grpc::ClientConnection::StreamCallbacks callbacks) {
  return Begin(node, std::string(auth::kRoot), std::move(method), request.SerializeAsString(),
               /*is_last=*/false, std::move(callbacks));
}

bool Wire::Send(const std::string& user, CallId call, std::string message) {
  if (!streams_.contains(call)) return false;
  MachineOf(user).loop.Post([this, call, message = std::move(message)] {
    const auto entry = streams_.find(call);
    if (entry != streams_.end() && entry->second != nullptr) entry->second->Send(message);
  });
  return true;
}

void Wire::Cancel(CallId call) {
  if (streams_.contains(call))
    MachineOf(std::string(auth::kRoot)).loop.Post([this, call] { streams_.erase(call); });
}

void Wire::CallHttp(Node& node, http::ClientRequest request,
                    absl::AnyInvocable<void(absl::StatusOr<http::ClientResponse>)> done, uint16_t port) {
  request.url = "http://" + EndpointOf(node, port);
  MachineOf("").client.Call(std::move(request), clock_.Now() + kWireTimeout, std::move(done));
}

void Wire::Close() {
  for (auto& [user, machine] : machines_) {
    machine.host.EndProcess(/*power_cut=*/false);
    machine.loop.Halt();
  }
  streams_.clear();
  for (auto& [user, machine] : machines_) {
    machine.client.Stop();
    machine.loop.RunAndWait([&channels = machine.channels] { channels.clear(); });
    machine.host.ForgetProcess();
  }
}

}  // namespace kvorum::sim
