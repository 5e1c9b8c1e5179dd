#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <optional>
#include <string>

namespace kvorum::http {

/// An address and port as the system takes them.
struct TcpAddress {
  sockaddr_storage address{};
  socklen_t size = 0;

  const sockaddr* data() const { return reinterpret_cast<const sockaddr*>(&address); }
};

/// Parses "127.0.0.1", "::1" or "fe80::1%eth0". Returns nullopt for a host name.
std::optional<TcpAddress> TcpAddressOf(const std::string& host, uint16_t port);

/// Returns "127.0.0.1:2379" (also for an IPv4-mapped address), "[::1]:2379", or "@" for a Unix socket.
std::string AddressText(const sockaddr_storage& address);

/// Strips the port from a result of AddressText: "127.0.0.1", "[::1]", "@".
inline std::string WithoutPort(const std::string& address) { return address.substr(0, address.rfind(':')); }

}  // namespace kvorum::http
