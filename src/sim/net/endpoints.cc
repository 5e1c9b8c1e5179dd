#include "sim/net/endpoints.h"

#include <utility>

#include "api/admin/handlers.h"
#include "api/gateway/gateway.h"
#include "api/v2/handler.h"
#include "net/admission/admission.h"
#include "node/health/report_format.h"
#include "node/peer/calls.h"
#include "node/peer/peer_handler.h"

namespace kvorum::sim {
namespace {

constexpr int kCheapestBcryptCost = 4;

/// Simulated databases are not files.
class ReceivedInMemory final : public peer::RecordSink {
 public:
  ReceivedInMemory(Disk* disk, backend::AppliedPosition position) : disk_(*disk), position_(position) {
    database_->BeginEntry();
  }
  absl::Status Put(backend::Bucket bucket, std::string_view key, std::string_view value) override {
    database_->Put(bucket, key, Bytes::Copy(value));
    return absl::OkStatus();
  }
  absl::Status Finish() override {
    database_->EndEntry(position_);
    database_->CommitNow();
    return disk_.TakeDatabase(raft::Index(position_.index), std::move(database_))
               ? absl::OkStatus()
               : absl::ResourceExhaustedError("no space left on device");
  }

 private:
  Disk& disk_;
  const backend::AppliedPosition position_;
  std::unique_ptr<backend::MemoryBackend> database_ = backend::MemoryBackend::Create();
};

}  // namespace

Endpoints::Endpoints(Parts parts)
    : parts_(std::move(parts)),
      client_(parts_.peer_loop, {.dial_timeout = peer::TransportOptions().dial_timeout}),
      first_calls_(peer::NewCalls(&client_, parts_.logger)) {
  if (parts_.greet) {
    handlers_.push_back(peer::NewGreetingHandler({}, parts_.greet));
    late_.SetDoor(peer::kGreetPath, handlers_.back().get(), /*stays=*/true);
  }
  peer_server_ =
      Listen(kPeerPort, parts_.peer_loop,
             {.handler = &late_, .header_timeout = peer::kSilenceLimit, .idle_timeout = peer::kSilenceLimit});
}

std::unique_ptr<http::Server> Endpoints::Listen(uint16_t port, SimExecutor* loop,
                                                const http::ServerOptions& options) const {
  auto server = std::make_unique<http::Server>(nullptr, options);
  parts_.host->Listen(port, loop, [server = server.get(), loop](std::unique_ptr<http::ByteStream> stream) {
    server->Serve(*loop, std::move(stream));
  });
  return server;
}

http::Handler* Endpoints::Keep(std::unique_ptr<http::Handler> handler) {
  return handlers_.emplace_back(std::move(handler)).get();
}

void Endpoints::SetWaiting(const health::Report& report) {
  health::MemberHealth self;
  self.id = report.id;
  self.report = report;
  late_.Excuse("the member waits for its repair", health::kReportPath,
               health::EncodeReport(self).SerializeAsString());
}

server::Platform::Network Endpoints::Open(const member::StartState& start,
                                          std::vector<std::string> peer_urls) {
  transport_ = peer::Transport::Create(
      {.local = start.id,
       .cluster = start.cluster_id,
       .advertise_peer_urls = std::move(peer_urls),
       .env = &parts_.disk->env(),
       .loop = parts_.peer_loop,
       .logger = parts_.logger,
       .metrics = parts_.metrics,
       .start_worker =
           [this](const std::string& name) {
             // The thread of the snapshots waits for the disk.
             return (name.starts_with("snap-") ? parts_.snapshots : parts_.peer_loop)->NewWorker();
           },
       .new_database =
           [this](backend::AppliedPosition position) {
             return std::make_unique<ReceivedInMemory>(parts_.disk, position);
           }});
  line_ = std::make_unique<Tap::Line>(parts_.tap, start.id, transport_.get(), parts_.peer_loop);
  calls_ = peer::NewCalls(&client_, parts_.logger, start.cluster_id);
  return {.transport = line_.get(), .calls = calls_.get()};
}

void Endpoints::ServePeers(member::Member* member) {
  late_.Set(Keep(peer::NewPeerHandler(
      {.transport = &transport_->handler(),
       .calls = Keep(peer::NewCallsHandler(member, parts_.logger)),
       .pages = Keep(api_admin::NewPeerHandler({.member = member, .metrics = parts_.metrics}))})));
  line_->Connect(&member->peers());
  transport_->Start(line_.get(), &member->cluster());
}

void Endpoints::ServeClients(member::Member* member) {
  services_ = std::make_unique<api_v3::Services>(api_v3::ServicesOptions{
      .member = member,
      .metrics = parts_.metrics,
      .credentials = {.certificates = true},
      .bcrypt_cost = kCheapestBcryptCost,
      .clock = &parts_.client_loop->clock(),
      .start_worker = [this](const std::string&) { return parts_.bulk->NewWorker(); }});
  grpc_ = std::make_unique<grpc::Server>(services_->ServerOptions());
  services_->Register(grpc_.get());
  http::Handler* const handler =
      Keep(api_admin::NewClientHandler({.member = member,
                                        .metrics = parts_.metrics,
                                        .gateway = Keep(api_gateway::NewGateway({.grpc = grpc_.get()})),
                                        .v2 = Keep(api_v2::NewHandler({.member = member,
                                                                       .stats = &transport_->stats(),
                                                                       .password_executor = parts_.bulk,
                                                                       .metrics = parts_.metrics}))}));
  admission::Options limits{.clock = &parts_.client_loop->clock()};
  if (parts_.overloaded) {
    limits.memory_bytes = 1;
    limits.write_window = 10;
  }
  client_server_ = Listen(kClientPort, parts_.client_loop,
                          {.grpc_handler = grpc_.get(),
                           .handler = handler,
                           .admission = std::make_shared<admission::Admission>(limits)});
}

void Endpoints::Close() {
  if (transport_ != nullptr) transport_->Stop();
  client_.Stop();
  client_server_.reset();
  peer_server_.reset();
}

}  // namespace kvorum::sim
