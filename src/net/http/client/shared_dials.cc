#include "net/http/client/shared_dials.h"

#include <utility>
#include <vector>

#include "net/http/client/connection.h"

namespace kvorum::http {

void SharedDials::Add(std::shared_ptr<ClientExchange> exchange, const std::string& server, DialTarget target,
                      DialTls tls) {
  tls.handshake_timeout = kSharedHandshakeTimeout;
  const auto [entry, is_new] =
      servers_.try_emplace(server, Server{.target = std::move(target), .tls = std::move(tls)});
  SkipEnded(entry->second);
  std::deque<Waiter>& waiting = entry->second.waiting;
  const auto place = exchange->request().is_urgent ? waiting.begin() : waiting.end();
  waiting.insert(place, {.exchange = std::move(exchange), .dials_before = entry->second.dials});
  if (is_new) Dial(server);
}

bool SharedDials::BeginLinger(std::shared_ptr<ClientConnection> connection) {
  constexpr size_t kMaxLingering = 16;
  if (lingering_.size() >= kMaxLingering) return false;
  lingering_.push_back(std::move(connection));
  return true;
}

bool SharedDials::SkipEnded(Server& server) {
  while (!server.waiting.empty() && server.waiting.front().exchange->ended()) server.waiting.pop_front();
  return !server.waiting.empty();
}

void SharedDials::OfferIdle(const std::string& server) {
  const auto entry = servers_.find(server);
  if (entry == servers_.end() || !SkipEnded(entry->second)) return;
  std::shared_ptr<ClientConnection> idle = pool_.TakeIdle(server);
  if (idle == nullptr) return;
  const std::shared_ptr<ClientExchange> exchange = std::move(entry->second.waiting.front().exchange);
  entry->second.waiting.pop_front();
  exchange->StartOn(std::move(idle));
}

void SharedDials::Dial(const std::string& name) {
  Server& server = servers_.at(name);
  const std::chrono::nanoseconds timeout = pool_.options().dial_timeout;
  ++server.dials;
  server.dialer = Dialer::Start(
      pool_.loop(), server.target,
      timeout.count() > 0 ? pool_.loop().clock().Now() + timeout : MonotonicTime::max(),
      [this, name](absl::StatusOr<std::unique_ptr<ByteStream>> stream) {
        OnDialled(name, std::move(stream));
      },
      server.tls);
}

void SharedDials::OnDialled(const std::string& name, absl::StatusOr<std::unique_ptr<ByteStream>> stream) {
  Server& server = servers_.at(name);
  // A connection goes to one exchange, and an error to all that were waiting when the dial began.
  std::vector<std::shared_ptr<ClientExchange>> served;
  std::deque<Waiter> left;
  for (Waiter& waiter : server.waiting) {
    if (waiter.exchange->ended()) continue;
    if (stream.ok() ? served.empty() : waiter.dials_before < server.dials) {
      served.push_back(std::move(waiter.exchange));
    } else {
      left.push_back(std::move(waiter));
    }
  }
  server.waiting = std::move(left);
  if (server.waiting.empty()) {
    servers_.erase(name);
  } else {
    Dial(name);
  }
  if (!stream.ok()) {
    for (const std::shared_ptr<ClientExchange>& exchange : served) exchange->Fail(stream.status());
    return;
  }
  const auto connection = std::make_shared<ClientConnection>(&pool_, *std::move(stream), name);
  served.empty() ? connection->BeginIdle() : served.front()->StartOn(connection);
}

void SharedDials::Stop() {
  for (const std::shared_ptr<ClientConnection>& connection : std::exchange(lingering_, {}))
    connection->Close();
  for (auto& [name, server] : std::exchange(servers_, {})) server.dialer->Cancel();
}

}  // namespace kvorum::http
