#include "net/http/client/client.h"

#include <deque>

#include "absl/container/flat_hash_set.h"
#include "base/check.h"
#include "fmt/format.h"
#include "net/http/client/connection.h"
#include "net/http/client/http2_connections.h"
#include "net/http/client/shared_dials.h"

namespace kvorum::http {

namespace {

absl::Status StoppedError() { return absl::CancelledError("the HTTP client was stopped"); }

/// Collects a response.
class Collector final : public ResponseSink {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<ClientResponse>)>;
  Collector(size_t limit, Done done) : limit_(limit), done_(std::move(done)) {}

  void OnHead(ClientResponse head) override { response_ = std::move(head); }
  void OnData(std::string_view data) override {
    if (!done_) return;
    if (data.size() > limit_ - response_.body.size()) {
      Finish(absl::ResourceExhaustedError(fmt::format("a response of more than {} bytes", limit_)));
      if (const std::shared_ptr<Exchange> exchange = exchange_.lock()) exchange->Cancel();
      return;
    }
    response_.body.append(data);
  }
  void OnEnd(absl::Status status) override {
    if (!done_) return;
    if (!status.ok()) return Finish(std::move(status));
    Finish(std::move(response_));
  }

  /// What to break off when the response is too long.
  void SetExchange(const std::shared_ptr<Exchange>& exchange) { exchange_ = exchange; }

 private:
  void Finish(absl::StatusOr<ClientResponse> result) { std::exchange(done_, nullptr)(std::move(result)); }

  const size_t limit_;
  Done done_;  // empty once called
  ClientResponse response_;
  std::weak_ptr<Exchange> exchange_;
};

}  // namespace

const std::string* ClientResponse::Find(std::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (key == name) return &value;
  }
  return nullptr;
}

class Client::Impl final : public ClientPool, public std::enable_shared_from_this<Impl> {
 public:
  Impl(Loop* loop, const ClientOptions& options) : loop_(*loop), options_(options) {}

  void Call(ClientRequest request, MonotonicTime deadline, Collector::Done done) {
    auto sink = std::make_shared<Collector>(options_.max_response_bytes, std::move(done));
    loop_.Post([self = shared_from_this(), request = std::move(request), deadline,
                sink = std::move(sink)]() mutable {
      if (self->stopped_) return sink->OnEnd(StoppedError());
      auto exchange = std::make_shared<ClientExchange>(self.get(), std::move(request),
                                                       ExchangeOptions{.deadline = deadline}, sink, nullptr);
      sink->SetExchange(exchange);
      self->active_.insert(exchange);
      if (exchange->request().lane.empty()) return exchange->Start();
      if (!exchange->Prepare()) return;
      const std::string lane = LaneOf(*exchange);
      self->lanes_[lane].waiting.push_back(std::move(exchange));
      self->AdvanceLane(lane);
    });
  }

  std::shared_ptr<Exchange> Open(ClientRequest request, const ExchangeOptions& options,
                                 std::shared_ptr<ResponseSink> sink, std::shared_ptr<BodySource> source) {
    KVORUM_CHECK(loop_.InThread(), "a client is used from its loop");
    KVORUM_CHECK(source == nullptr || !(options.pipelined || options.multiplexed),
                 "a request whose body is not here, and which shares a connection");
    auto exchange = std::make_shared<ClientExchange>(this, std::move(request), options, std::move(sink),
                                                     std::move(source));
    active_.insert(exchange);
    opened_.push_back(exchange);
    if (opened_.size() == 1) loop_.Post([self = shared_from_this()] { self->StartOpened(); });
    return exchange;
  }

  void CloseIdle(const std::string& server) {
    loop_.Post([self = shared_from_this(), server] {
      while (const std::shared_ptr<ClientConnection> idle = self->TakeIdle(server)) idle->Close();
    });
  }

  void Stop() {
    loop_.RunAndWait([this] {
      stopped_ = true;
      while (!active_.empty()) {
        const std::shared_ptr<ClientExchange> exchange = *active_.begin();
        exchange->Fail(StoppedError());
      }
      http2_.Stop();
      dials_.Stop();
      lanes_.clear();
      for (Connections* connections : {&idle_, &pipelined_}) {
        while (!connections->empty()) {
          const std::shared_ptr<ClientConnection> connection = connections->begin()->second.back();
          connection->Close();
        }
      }
    });
  }

  Loop& loop() override { return loop_; }
  const ClientOptions& options() const override { return options_; }

  std::shared_ptr<ClientConnection> TakeIdle(const std::string& authority) override {
    const auto it = idle_.find(authority);
    if (it == idle_.end()) return nullptr;
    std::shared_ptr<ClientConnection> connection = std::move(it->second.back());
    it->second.pop_back();
    if (it->second.empty()) idle_.erase(it);
    return connection;
  }

  std::shared_ptr<ClientConnection> FindPipelined(const std::string& authority) override {
    const auto it = pipelined_.find(authority);
    if (it == pipelined_.end()) return nullptr;
    for (const std::shared_ptr<ClientConnection>& connection : it->second) {
      if (connection->HasRoom()) return connection;
    }
    return nullptr;
  }

  void OnPipelined(const std::shared_ptr<ClientConnection>& connection) override {
    pipelined_[connection->authority()].push_back(connection);
  }

  std::shared_ptr<ExchangeConnection> FindMultiplexed(const std::string& authority,
                                                      const HttpUrl& url) override {
    return http2_.Find(authority, url);
  }

  SharedDials* shared_dials() override { return options_.shares_handshakes ? &dials_ : nullptr; }

  void OnIdle(const std::shared_ptr<ClientConnection>& connection) override {
    // Later, because the connection is still handling its last response.
    if (dials_.HasWaiting(connection->authority())) {
      loop_.Post(
          [self = shared_from_this(), server = connection->authority()] { self->dials_.OfferIdle(server); });
    }
    Forget(pipelined_, connection.get());
    std::vector<std::shared_ptr<ClientConnection>>& list = idle_[connection->authority()];
    list.push_back(connection);
    if (list.size() <= options_.max_idle_connections && !stopped_) return;
    const std::shared_ptr<ClientConnection> oldest = list.front();
    oldest->Close();
  }

  void OnClosed(ClientConnection* connection) override {
    Forget(idle_, connection);
    Forget(pipelined_, connection);
  }

  void OnEnded(ClientExchange* exchange) override {
    if (!exchange->request().lane.empty()) LeaveLane(*exchange);
    active_.erase(exchange->shared_from_this());
  }

 private:
  struct Lane {
    std::vector<const ClientExchange*> running;
    std::deque<std::shared_ptr<ClientExchange>> waiting;  // the newest at the back; some may have ended
  };

  static std::string LaneOf(const ClientExchange& exchange) {
    return fmt::format("{} {}", exchange.request().url, exchange.request().lane);
  }

  void LeaveLane(const ClientExchange& exchange) {
    std::string name = LaneOf(exchange);
    const auto lane = lanes_.find(name);
    if (lane == lanes_.end() || std::erase(lane->second.running, &exchange) == 0) return;
    // Later, because the exchange's connection is still handling the response.
    loop_.Post([self = shared_from_this(), name = std::move(name)] { self->AdvanceLane(name); });
  }

  void AdvanceLane(const std::string& name) {
    const auto found = lanes_.find(name);
    if (found == lanes_.end()) return;
    Lane& lane = found->second;
    while (!lane.waiting.empty() && lane.waiting.front()->ended()) lane.waiting.pop_front();
    while (!lane.waiting.empty() && lane.running.size() < kMaxCallsPerLane) {
      const std::shared_ptr<ClientExchange> exchange = std::move(lane.waiting.back());
      lane.waiting.pop_back();
      // The timer of an overdue exchange is about to fail it.
      if (exchange->ended() || exchange->deadline() <= loop_.clock().Now()) continue;
      lane.running.push_back(exchange.get());
      exchange->Start();
    }
    if (lane.running.empty()) lanes_.erase(found);
  }

  /// Behind the input that waits: what came of it leaves together.
  void StartOpened() {
    for (const std::shared_ptr<ClientExchange>& exchange : std::exchange(opened_, {})) {
      if (stopped_) {
        exchange->Fail(StoppedError());
      } else {
        exchange->Start();
      }
    }
  }

  /// By authority. No list is empty.
  using Connections = absl::flat_hash_map<std::string, std::vector<std::shared_ptr<ClientConnection>>>;

  static void Forget(Connections& connections, const ClientConnection* connection) {
    const auto it = connections.find(connection->authority());
    if (it == connections.end()) return;
    std::erase_if(it->second, [connection](const auto& one) { return one.get() == connection; });
    if (it->second.empty()) connections.erase(it);
  }

  Loop& loop_;
  const ClientOptions options_;
  // Owned by the loop.
  bool stopped_ = false;
  absl::flat_hash_set<std::shared_ptr<ClientExchange>> active_;
  std::vector<std::shared_ptr<ClientExchange>> opened_;  // and not yet started
  Http2Connections http2_{this};
  SharedDials dials_{this};
  absl::flat_hash_map<std::string, Lane> lanes_;
  Connections idle_;       // the one used last at the back
  Connections pipelined_;  // the one that is filled first at the front
};

Client::Client(Loop* loop, ClientOptions options) : impl_(std::make_shared<Impl>(loop, options)) {}

Client::~Client() { Stop(); }

void Client::Call(ClientRequest request, MonotonicTime deadline,
                  absl::AnyInvocable<void(absl::StatusOr<ClientResponse>)> done) {
  impl_->Call(std::move(request), deadline, std::move(done));
}

std::shared_ptr<Exchange> Client::Open(ClientRequest request, const ExchangeOptions& options,
                                       std::shared_ptr<ResponseSink> sink,
                                       std::shared_ptr<BodySource> source) {
  return impl_->Open(std::move(request), options, std::move(sink), std::move(source));
}

void Client::CloseIdle(std::string_view url) {
  if (const absl::StatusOr<HttpUrl> parsed = ParseHttpUrl(url); parsed.ok())
    impl_->CloseIdle(ClientExchange::ServerAt(*parsed));
}

const Clock& Client::clock() const { return impl_->loop().clock(); }

void Client::Stop() {
  if (!std::exchange(stopped_, true)) impl_->Stop();
}

}  // namespace kvorum::http
