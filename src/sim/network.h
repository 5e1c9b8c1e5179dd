#pragma once

#include <netinet/in.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "net/http/io/byte_stream.h"
#include "sim/scheduler.h"

namespace kvorum::sim {

class Network;
class Socket;

/// How packets and lookups fare while nothing is broken.
struct NetworkManner {
  Instant min_delay = 50'000;
  Instant max_delay = 1'000'000;
  size_t window = 256 << 10;  ///< bytes that a connection takes before its reader has read them
  /// One lookup of a name in so many fails after seconds (0: none).
  uint64_t lookup_fails_one_in = 0;
};

/// A machine as the network sees it: a kernel with TCP, on which one process runs at a time.
class Host {
 public:
  using Accept = std::function<void(std::unique_ptr<http::ByteStream>)>;

  Host(Network* network, size_t number) : network_(*network), number_(number) {}

  Network& network() const { return network_; }
  /// One that no name stands for.
  std::string address() const;
  /// As if its connections showed a client certificate.
  void SetCommonName(std::string name) { common_name_ = std::move(name); }
  /// Everything to and from it takes so much longer.
  void SetDistance(Instant distance) { distance_ = distance; }

  /// `accept` runs on `loop`.
  void Listen(uint16_t port, http::Loop* loop, Accept accept) {
    listeners_[port] = {loop, std::move(accept)};
  }
  /// The kernel closes the sockets of the process. Without power they just vanish, and nothing is answered
  /// until PowerOn.
  void EndProcess(bool power_cut);
  /// Lets go of whoever still waits for a socket. REQUIRES: EndProcess
  void ForgetProcess();
  void PowerOn() { has_power_ = true; }
  /// As by a firewall that has lost its state.
  void ResetConnections();

 private:
  friend class Network;
  friend class Socket;
  friend class SimConnector;
  struct Listener {
    http::Loop* loop = nullptr;
    Accept accept;
  };
  std::vector<std::shared_ptr<Socket>> AllSockets() const;

  Network& network_;
  const size_t number_;  // of its address
  std::string common_name_;
  Instant distance_ = 0;
  bool has_power_ = true;
  std::map<uint16_t, Listener> listeners_;
  std::map<uint64_t, std::weak_ptr<Socket>> sockets_;  // by age
};

/// The names, addresses and links of all machines. One thread.
class Network {
 public:
  /// What is wrong with the way from one machine to another.
  enum class Trouble : uint8_t {
    kDrops,    ///< in silence
    kRefuses,  ///< with a reset
    kIsFull,   ///< what is written in pieces of more than kSmallBytes does not get through
  };
  static constexpr size_t kSmallBytes = 700;

  Network(Scheduler* scheduler, NetworkManner manner) : scheduler_(*scheduler), manner_(manner) {}

  Scheduler& scheduler() { return scheduler_; }
  NetworkManner& manner() { return manner_; }

  /// It lives as long as the network.
  Host& NewHost();
  /// The addresses that these names stand for are the host's from now on, and no others.
  void SetNames(Host& host, const std::vector<std::string>& names);
  /// The answer, and how long it takes.
  std::pair<http::Loop::Addresses, Instant> LookUp(const std::string& name);

  // Faults, which last until HealAll.

  void Cut(const Host& from, const Host& to, Trouble trouble = Trouble::kDrops) {
    troubles_[{from.number_, to.number_}] = trouble;
  }
  /// New connections to the names of `owner` reach `borrower`.
  void LendAddress(const Host& owner, Host& borrower) { lent_[owner.number_] = &borrower; }
  void HealAll();
  bool Passes(const Host& from, const Host& to) const {
    return !troubles_.contains({from.number_, to.number_}) && !lent_.contains(to.number_);
  }

 private:
  friend class Socket;
  friend class SimConnector;
  enum class Fate : uint8_t { kArrives, kLost, kRefused };

  Fate FateOf(const Host& from, const Host& to, size_t bytes) const;
  Instant Delay(const Host& from, const Host& to);
  /// Null if nobody has the address.
  Host* HostAt(const sockaddr_in& address) const;

  Scheduler& scheduler_;
  NetworkManner manner_;
  std::vector<std::unique_ptr<Host>> hosts_;
  std::vector<Host*> owners_;  // by the number of the address
  std::map<std::string, size_t> names_;
  std::map<std::pair<size_t, size_t>, Trouble> troubles_;
  std::map<size_t, Host*> lent_;
  uint64_t sockets_ = 0;
};

}  // namespace kvorum::sim
