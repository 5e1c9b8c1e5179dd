#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "net/http/client/exchange.h"
#include "net/http/io/dialer.h"

namespace kvorum::http {

/// Makes the TLS connections of a client with ClientOptions::shares_handshakes: one at a time to each
/// server. A dial belongs to no exchange, so a handshake that ends after its exchange has given up still
/// yields a connection for the next exchange. On the loop only.
class SharedDials {
 public:
  /// Borrows `pool`.
  explicit SharedDials(ClientPool* pool) : pool_(*pool) {}

  /// Gives the exchange the next free connection to `server`, or the error of a dial that began after this
  /// call.
  void Add(std::shared_ptr<ClientExchange> exchange, const std::string& server, DialTarget target,
           DialTls tls);
  bool HasWaiting(const std::string& server) const { return servers_.contains(server); }
  /// Gives an idle connection, if there is one, to the exchange that has waited longest for `server`.
  void OfferIdle(const std::string& server);
  /// Whether the connection may stay open, until EndLinger, for a response that nobody waits for.
  bool BeginLinger(std::shared_ptr<ClientConnection> connection);
  void EndLinger(const std::shared_ptr<ClientConnection>& connection) { std::erase(lingering_, connection); }
  /// Closes lingering connections, and cancels the dials without notifying the exchanges.
  void Stop();

 private:
  struct Waiter {
    std::shared_ptr<ClientExchange> exchange;
    uint64_t dials_before = 0;
  };
  /// Exists while a dial is under way.
  struct Server {
    DialTarget target;
    DialTls tls;
    std::deque<Waiter> waiting = {};
    std::shared_ptr<Dialer> dialer = nullptr;
    uint64_t dials = 0;
  };

  /// Drops the leading waiters that have ended. Returns whether any is left.
  static bool SkipEnded(Server& server);
  void Dial(const std::string& name);
  void OnDialled(const std::string& name, absl::StatusOr<std::unique_ptr<ByteStream>> stream);

  ClientPool& pool_;
  std::map<std::string, Server> servers_;
  std::vector<std::shared_ptr<ClientConnection>> lingering_;
};

}  // namespace kvorum::http
